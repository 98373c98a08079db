using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine;

/// <summary>Reports the errors in a command line, including arguments that the parser would accept with an unintended meaning.</summary>
internal static class ArgumentErrors
{
    /// <summary>Returns one line for each error. If the list is empty, the command may run.</summary>
    public static IReadOnlyList<string> Of(ParseResult parsed, IReadOnlyList<string> arguments)
    {
        Command command = parsed.CommandResult.Command;
        if (parsed.Action is ParseErrorAction or HelpAction && CommandSuggestions.ErrorOf(parsed.RootCommandResult.Command, arguments) is { } miss)
            return [miss];
        if (parsed.Action is HelpAction)
            return AmbiguousHelp(parsed) is { } help ? [help] : [];
        if (parsed.Action is ParseErrorAction && command is not RootCommand && arguments[0].StartsWith('-') && arguments[0] != "--version")
            return [$"options must come after the command: {NameOf(parsed)} ... {ScreenText.Quote(arguments[0])}"];
        if ((UnknownOption(parsed) ?? FlagWithValue(command, arguments)) is { } option)
            return [option];
        if (command.Name == "txn" && parsed.UnmatchedTokens is [var file, ..])
            return [$"txn reads from standard input or a file: to read a file, put 'dengine txn --file' before {ScreenText.Quote(file)}"];
        return parsed.Action is ParseErrorAction
            ? [.. parsed.Errors.Select(error => error.Message).Distinct(), $"run '{NameOf(parsed)} --help' for usage"]
            : [];
    }

    /// <summary>
    /// Detects a help flag that may have been meant as data. In <c>put key "$value"</c> the value may be -h, and printing help with exit code 0 would make a
    /// script believe that the value was written.
    /// </summary>
    private static string? AmbiguousHelp(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        int given = parsed.Tokens.Count(token => token.Type == TokenType.Argument && !IsOptionValue(parsed, token));
        if (command.Name is "lock" && given > 0)
            return "nothing was run: -h, -? and --help request help. To pass one to COMMAND, put -- before COMMAND; for help, run 'dengine lock --help'";
        return command.Name is "put" or "cas" && given > 0 && given < command.Arguments.Sum(argument => argument.Arity.MaximumNumberOfValues)
            ? $"nothing was written: -h, -? and --help request help. To use one as a key or a value, put -- before it; for help, run '{NameOf(parsed)} --help'"
            : null;
    }

    /// <summary>Detects an unknown option, which the parser would treat as a key or a value.</summary>
    private static string? UnknownOption(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        Token? unknown = parsed.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash)
            .FirstOrDefault(token => token.Type == TokenType.Argument && LooksLikeOption(command, token.Value) && !IsOptionValue(parsed, token));
        if (unknown is null)
            return null;

        string name = unknown.Value.Split('=')[0];
        string reason = (command.Name, name) switch
        {
            ("cas", "--ttl" or "--lease") => ": use 'dengine txn' to compare and write a key that expires",
            ("get", "--rev") => " (did you mean --revision?)",
            ("watch", "--rev" or "--revision") => " (did you mean --from-revision?)",
            ("sql", "-c" or "--command") => ": use 'dengine sql NAME SQL'",
            ("sql", "-f" or "--file") => ": use 'dengine sql NAME < FILE'",
            ("scan", "--prefix") => ": use 'dengine scan PREFIX'",
            _ when command is RootCommand && parsed.Tokens.Count > 1 => ": options must come after the command",
            (_, "--write-out") => " (did you mean --json?)",
            (_, "--command-timeout" or "--dial-timeout") => " (did you mean --timeout?)",
            _ => CommandSuggestions.Nearest(name, command.Options.Where(option => !option.Hidden).Select(option => option.Name)) is { } meant
                ? $" (did you mean {meant}?)"
                : "",
        };
        string escape = command.Name switch
        {
            "put" or "get" or "delete" or "cas" or "scan" or "watch" => "; if that is a key or a value, put -- before it",
            "lock" => "; if that belongs to COMMAND, put -- before COMMAND",
            _ => "",
        };
        return $"{NameOf(parsed)} has no option {ScreenText.Show(System.Text.Encoding.UTF8.GetBytes(name))}{reason}{escape}";
    }

    /// <summary>A key or a value may start with one dash, but a statement cannot.</summary>
    private static bool LooksLikeOption(Command command, string word) =>
        word is ['-', '-', >= 'a' and <= 'z', ..] || (command.Name == "sql" && word is ['-', not '-', ..]);

    /// <summary>Detects a value that is attached to a flag. The parser would read <c>scan --json=1</c> as a scan of the prefix 1.</summary>
    private static string? FlagWithValue(Command command, IReadOnlyList<string> arguments) => arguments.TakeWhile(argument => argument != "--")
        .Select(argument => argument.Split(['=', ':'], 2))
        .Where(
            parts => parts.Length == 2 && !bool.TryParse(parts[1], out _) && command.Options.Any(option => option is Option<bool> && option.Name == parts[0]))
        .Select(parts => $"{parts[0]} does not take a value, but was given {ScreenText.Quote(parts[1])}")
        .FirstOrDefault();

    private static bool IsOptionValue(ParseResult parsed, Token token) =>
        parsed.CommandResult.Children.OfType<OptionResult>().Any(option => option.Tokens.Any(own => ReferenceEquals(own, token)));

    private static string NameOf(ParseResult parsed)
    {
        string name = "";
        for (SymbolResult? result = parsed.CommandResult; result is CommandResult { Command: not RootCommand } named; result = result.Parent)
            name = $" {named.Command.Name}{name}";
        return $"dengine{name}";
    }
}
