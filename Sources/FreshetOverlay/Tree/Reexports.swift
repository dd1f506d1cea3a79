// The public API of FreshetEngine names this type, and released programs get it by importing FreshetOverlay.
@_exported import struct FreshetWire.CoordinatorConfiguration
