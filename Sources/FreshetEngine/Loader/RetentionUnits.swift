package import FreshetCore

extension Pipeline {
    /// Why it must not run: a limit of retention has no unit, or one that can be misread.
    ///
    /// Loading does not throw this, so that a service can refuse one channel and run the others.
    package var unclearLimit: PipelineError? {
        for stage in stages.flattened {
            for (name, text) in stage.arguments.givenTexts {
                guard let parameter = stage.kind.descriptor.parameter(name),
                    parameter.traits.contains(.retentionLimit),
                    let advice = Pipeline.advice(on: text, isAge: parameter.kind == .seconds)
                else { continue }
                return .usage("\(name) '\(text)' \(advice)", at: stage.location)
            }
        }
        return nil
    }

    private static func advice(on limit: String, isAge: Bool) -> String? {
        let number = limit.prefix { $0.isNumber || $0 == "." }
        guard Double(number) ?? 0 > 0 else { return nil }
        let unit = limit[number.endIndex...].drop { $0 == " " }.prefix { !$0.isNumber && $0 != " " }
        if unit.isEmpty {
            return "needs a unit; write "
                + (isAge ? "\(number)d, \(number)h or \(number)s" : "\(number)GB or \(number)MB")
        }
        return isAge && unit == "M"
            ? "can be minutes or months; write \(number)min, or days such as 30d" : nil
    }
}
