using System.CommandLine;
using System.CommandLine.Parsing;
using DEngine.Server.CommandLine.Access;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Quotas;

/// <summary>
/// Parses the arguments <c>user NAME</c> or <c>prefix PREFIX</c>, which identify a quota. Older scripts pass <c>--prefix PREFIX</c> or <c>--user NAME</c>
/// instead. Only if nothing else identifies the quota, the first <c>--user</c> without a password names the quota's user, and another <c>--user</c>
/// authenticates.
/// </summary>
internal sealed class QuotaSubject
{
    private const string KindName = "user|prefix", UserKind = "user", PrefixKind = "prefix";

    private readonly Argument<string?> _kind = new(KindName)
    {
        Description = "Whether the quota applies to a user or to a key prefix",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Argument<string?> _name = new("NAME") { Description = "The user name or the key prefix", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<string?> _prefix = new("--prefix") { Hidden = true };

    /// <summary>Returns the prefix from the arguments <c>prefix PREFIX</c>, or null if the command was not given them.</summary>
    public static string? PrefixOf(ParseResult parsed) =>
        parsed.CommandResult.Command.Arguments is [{ Name: KindName } kind, var name] && WordOf(parsed.CommandResult, kind) == PrefixKind
            ? WordOf(parsed.CommandResult, name)
            : null;

    /// <param name="command">The command, which must already have its <c>--user</c> option.</param>
    public Command AddTo(Command command)
    {
        command.Add(_kind);
        command.Add(_name);
        command.Add(_prefix);
        Option<string> userOption = command.Options.OfType<Option<string>>().Single(static option => option.Name == "--user");
        userOption.Arity = ArgumentArity.OneOrMore;
        userOption.CustomParser = given => Users(given).Logins.FirstOrDefault() ?? CredentialArguments.NoCredentials;
        command.Validators.Add(given =>
        {
            if (ErrorOf(given) is { } error) given.AddError(error);
        });
        return command;
    }

    public QuotaRequest Of(ParseResult parsed) => parsed.GetValue(_kind) switch
    {
        UserKind => new(parsed.GetValue(_name), null),
        PrefixKind => new(null, parsed.GetValue(_name)),
        _ => new(Users(parsed.CommandResult).Subject, parsed.GetValue(_prefix)),
    };

    private static string? WordOf(SymbolResult given, Argument argument) => given.GetResult(argument) is { Tokens: [var word] } ? word.Value : null;

    private string? ErrorOf(CommandResult given)
    {
        string usage = $"specify the quota: 'dengine quota {given.Command.Name} user NAME' or 'dengine quota {given.Command.Name} prefix PREFIX'";
        (string? kind, bool hasPrefix) = (WordOf(given, _kind), given.GetResult(_prefix) is not null);
        (string? subject, List<string> logins) = Users(given);
        if (kind is not (null or UserKind or PrefixKind)) return $"found {ScreenText.Quote(kind)}; {usage}";
        if (kind is null ? !hasPrefix && subject is null : WordOf(given, _name) is null) return usage;
        return logins.Count > 1 || (kind is not null && hasPrefix)
            ? $"a quota applies to one user or one prefix, and only one --user can be given for authentication; {usage}"
            : null;
    }

    private (string? Subject, List<string> Logins) Users(SymbolResult given)
    {
        List<string> users = [.. given.GetResult("--user")?.Tokens.Select(static token => token.Value) ?? []];
        bool isNamed = WordOf(given, _kind) is not null || given.GetResult(_prefix) is not null;
        string? subject = isNamed ? null : users.Find(static user => !user.Contains(':', StringComparison.Ordinal));
        if (subject is not null) _ = users.Remove(subject);
        return (subject, users);
    }
}
