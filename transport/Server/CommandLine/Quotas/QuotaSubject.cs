using System.CommandLine;
using System.CommandLine.Parsing;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Quotas;

/// <summary>Parses the arguments <c>user NAME</c> or <c>prefix PREFIX</c>, which identify a quota.</summary>
internal sealed class QuotaSubject
{
    private const string KindName = "user|prefix", UserKind = "user", PrefixKind = "prefix";

    private readonly Argument<string?> _kind = new(KindName)
    {
        Description = "Whether the quota applies to a user or to a key prefix",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Argument<string?> _name = new("NAME") { Description = "The user name or the key prefix", Arity = ArgumentArity.ZeroOrOne };

    /// <summary>Returns the prefix from the arguments <c>prefix PREFIX</c>, or null if the command was not given them.</summary>
    public static string? PrefixOf(ParseResult parsed) =>
        parsed.CommandResult.Command.Arguments is [{ Name: KindName } kind, var name] && WordOf(parsed.CommandResult, kind) == PrefixKind
            ? WordOf(parsed.CommandResult, name)
            : null;

    public Command AddTo(Command command)
    {
        command.Add(_kind);
        command.Add(_name);
        command.Validators.Add(given =>
        {
            if (ErrorOf(given) is { } error) given.AddError(error);
        });
        return command;
    }

    public QuotaRequest Of(ParseResult parsed) => parsed.GetValue(_kind) == UserKind ? new(parsed.GetValue(_name), null) : new(null, parsed.GetValue(_name));

    private static string? WordOf(SymbolResult given, Argument argument) => given.GetResult(argument) is { Tokens: [var word] } ? word.Value : null;

    private string? ErrorOf(CommandResult given)
    {
        string usage = $"specify the quota: 'dengine quota {given.Command.Name} user NAME' or 'dengine quota {given.Command.Name} prefix PREFIX'";
        if (WordOf(given, _kind) is { } kind and not (UserKind or PrefixKind)) return $"found {ScreenText.Quote(kind)}; {usage}";
        return WordOf(given, _name) is null ? usage : null;
    }
}
