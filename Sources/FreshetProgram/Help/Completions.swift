import FreshetCore

/// Completion scripts, made from the commands' own descriptions.
enum Completions: String, CaseIterable {
    case bash
    case zsh
    case fish

    /// The script for this shell.
    var script: String {
        let syntaxes = Command.all.map { command in
            var syntax = command.syntax()
            syntax.options.append(Option("help", .flag, "show the command's help"))
            return syntax
        }
        return switch self {
        case .bash: Completions.bash(syntaxes)
        case .zsh: Completions.zsh(syntaxes)
        case .fish: Completions.fish(syntaxes)
        }
    }

    private static func bash(_ syntaxes: [CommandSyntax]) -> String {
        func offer(_ option: Option?) -> String {
            if option?.isInterface == true { return "words=$(command ls /sys/class/net)" }
            return "words='\(option?.suggestions.joined(separator: " ") ?? "")'"
                + (option?.takesFile == true ? " files=1" : "")
        }
        let cases = syntaxes.map { syntax in
            let valued = syntax.options.filter { $0.valueName != nil }
            return """
                    \(syntax.name))
                        options='\(syntax.options.map { "--" + $0.name }.joined(separator: " "))'
                        case $previous in
                \(valued.map { "        --\($0.name)) \(offer($0)) options= ;;\n" }.joined())\
                        *) \(offer(syntax.operands.first)) ;;
                        esac
                        ;;
                """
        }
        return """
            # bash completion for freshet
            _freshet() {
                local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]} command=${COMP_WORDS[1]}
                local options='' words='' files=''
                # bash splits --name=value into three words.
                if [[ $current == = ]]; then
                    current=
                elif [[ $previous == = ]]; then
                    previous=${COMP_WORDS[COMP_CWORD - 2]}
                fi
                ((COMP_CWORD > 1)) || command=
                case $command in
                '') words='\(syntaxes.map(\.name).joined(separator: " "))' options='--help --version' ;;
            \(cases.joined(separator: "\n"))
                esac
                if [[ $current == -* && -n $options ]]; then words=$options files=; fi
                mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current")
                if [[ -n $files ]]; then
                    compopt -o filenames 2>/dev/null
                    mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen -f -- "$current")
                fi
            }
            complete -F _freshet freshet
            """
    }

    private static func zsh(_ syntaxes: [CommandSyntax]) -> String {
        let quoted = ShellWord.quoted
        func escaped(_ text: String) -> String {
            String(text.flatMap { "[]:\\".contains($0) ? "\\\($0)" : "\($0)" })
        }
        func action(_ option: Option) -> String {
            let words = "(\(option.suggestions.joined(separator: " ")))"
            if option.isInterface { return "_net_interfaces" }
            if option.suggestions.isEmpty { return option.takesFile ? "_files" : " " }
            // After a space, _arguments adds no options of its own to the call.
            return option.takesFile
                ? " _alternative \"names\\:name\\:\(words)\" files\\:file\\:_files" : words
        }
        let cases = syntaxes.map { syntax in
            let options = syntax.options.map { option in
                let value = option.valueName.map { ":\(escaped($0)):\(action(option))" }
                return (option.parameter.isList ? "*" : "") + "--\(option.name)\(value == nil ? "" : "=")"
                    + "[\(escaped(option.parameter.help))]\(value ?? "")"
            }
            let operands = syntax.operands.map {
                "\($0.parameter.isList ? "*" : ""):\($0.name.uppercased()):\(action($0))"
            }
            let specs = (options + operands).map { "            " + quoted($0) }.joined(separator: " \\\n")
            return "    \(syntax.name))\n        _arguments -S \\\n\(specs)\n        ;;"
        }
        return """
            #compdef freshet
            _freshet() {
                if ((CURRENT == 2)); then
                    local -a names=(
            \(syntaxes.map { "            " + quoted("\($0.name):\($0.summary)") }.joined(separator: "\n"))
                    )
                    _describe command names
                    return
                fi
                shift words
                ((CURRENT--))
                case $words[1] in
            \(cases.joined(separator: "\n"))
                esac
            }
            # Loaded from fpath, this file is the function itself; sourced, it registers it.
            if [[ $funcstack[1] == _freshet ]]; then _freshet "$@"; else compdef _freshet freshet; fi
            """
    }

    private static func fish(_ syntaxes: [CommandSyntax]) -> String {
        func quoted(_ text: String) -> String {
            "'" + text.flatMap { "'\\".contains($0) ? "\\\($0)" : "\($0)" } + "'"
        }
        func offer(_ option: Option) -> String {
            if option.isInterface { return " -a '(__fish_print_interfaces)'" }
            let words = option.suggestions.joined(separator: " ")
            return (option.takesFile ? " -F" : "") + (words.isEmpty ? "" : " -a \(quoted(words))")
        }
        var lines = [
            "# fish completion for freshet",
            "function __freshet_command\n    set -l words (commandline -opc)\n    test \"$words[2]\" = \"$argv[1]\"\nend",
            "complete -c freshet -f",
            "complete -c freshet -n __freshet_command -l help -d 'list the commands'",
            "complete -c freshet -n __freshet_command -l version -d 'print the version'",
        ]
        for syntax in syntaxes {
            lines.append(
                "complete -c freshet -n __freshet_command -a \(syntax.name) -d \(quoted(syntax.summary))")
            let start = "complete -c freshet -n '__freshet_command \(syntax.name)'"
            if let operand = syntax.operands.first, !offer(operand).isEmpty {
                lines.append(start + offer(operand))
            }
            for option in syntax.options {
                let value = option.valueName == nil ? "" : (option.takesFile ? " -r" : " -x") + offer(option)
                lines.append("\(start) -l \(option.name)\(value) -d \(quoted(option.parameter.help))")
            }
        }
        return lines.joined(separator: "\n")
    }
}

extension Option {
    fileprivate var isInterface: Bool { name == "interface" }
}
