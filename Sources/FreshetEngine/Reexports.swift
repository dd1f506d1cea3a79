// Released programs get these types by importing FreshetEngine.
@_exported import struct FreshetCore.PipelineError
@_exported import enum FreshetEmulator.EmulationFile
@_exported import struct FreshetEmulator.EmulationPlan
@_exported import class FreshetEmulator.LinkEmulator
