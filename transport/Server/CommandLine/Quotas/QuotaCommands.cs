using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json;
using DEngine.Server.CommandLine.Access;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Quotas;

internal sealed record QuotaRequest(string? User, string? Prefix, long? RequestsPerSecond = null, long? Leases = null, long? Bytes = null, long? Keys = null);

internal sealed record QuotaAnswer(string? User, string? Prefix, string Resource, long Limit, long Used);

internal sealed record QuotasAnswer(QuotaAnswer[] Quotas);

/// <summary><c>quota</c>: sets, shows and deletes the limits of users and prefixes.</summary>
internal static class QuotaCommands
{
    public static Command Build(Terminal terminal) => new("quota", "Limit a user's requests and leases, or the bytes and keys under a prefix")
    {
        new Set(terminal).BuildWithSubject(),
        new List(terminal).Build(),
        new Delete(terminal).BuildWithSubject(),
    };

    private static int ShowAll(Terminal terminal, byte[] body)
    {
        foreach (QuotaAnswer quota in JsonSerializer.Deserialize(body, ApiJson.Default.QuotasAnswer)!.Quotas)
        {
            string subject = quota.User is { } user ? $"user {ScreenText.Quote(user)}" : $"prefix {ScreenText.Quote(quota.Prefix!)}";
            terminal.Out.WriteLine($"{subject}\t{quota.Used} of {quota.Limit} {quota.Resource.Replace('_', ' ')}");
        }

        return ExitCode.Done;
    }

    /// <summary>
    /// A command about the quota of one user or prefix. <c>--user</c> is also every command's login. So without <c>--prefix</c>, the first one that has no password
    /// names the quota's user, and another one logs in.
    /// </summary>
    private abstract class OfOneQuota(Terminal terminal) : ClusterCommand(terminal)
    {
        private Option<string> _user = null!;

        protected Option<string> Prefix { get; } = new("--prefix") { Description = "The quota is of the keys that begin with this text", HelpName = "PREFIX" };

        public Command BuildWithSubject()
        {
            Command command = Build();
            _user = command.Options.OfType<Option<string>>().Single(static option => option.Name == "--user");
            _user.Description = "The quota is of this user. A second --user NAME:PASSWORD, or one beside --prefix, logs in; so does DENGINE_USER";
            (_user.HelpName, _user.Arity) = ("NAME", ArgumentArity.OneOrMore);
            _user.CustomParser = given => Users(given).Login ?? LoginArguments.NoLogin;
            command.Validators.Add(given =>
            {
                if (given.GetResult(Prefix) is null && Users(given).Subject is null)
                    given.AddError("name the quota with --user NAME or --prefix PREFIX");
                else if (given.GetResult(_user)?.Tokens.Count > (given.GetResult(Prefix) is null ? 2 : 1))
                    given.AddError("a quota is of one user or of one prefix, and only one further --user may log in");
            });
            return command;
        }

        protected QuotaRequest SubjectOf(ParseResult parsed) => new(Users(parsed.CommandResult).Subject, parsed.GetValue(Prefix));

        protected static byte[] Body(QuotaRequest request) => JsonSerializer.SerializeToUtf8Bytes(request, ApiJson.Default.QuotaRequest);

        private (string? Subject, string? Login) Users(SymbolResult given)
        {
            List<string> users = [.. given.GetResult(_user)?.Tokens.Select(static token => token.Value) ?? []];
            string? subject = given.GetResult(Prefix) is null ? users.Find(static user => !user.Contains(':', StringComparison.Ordinal)) : null;
            if (subject is not null) _ = users.Remove(subject);
            return (subject, users.FirstOrDefault());
        }
    }

    private sealed class Set(Terminal terminal) : OfOneQuota(terminal)
    {
        private readonly Option<long?> _rate = Count("--requests-per-second", "Of the user, at each node", min: 1);
        private readonly Option<long?> _leases = Count("--leases", "That the user has granted", min: 0);
        private readonly Option<long?> _keys = Count("--keys", "Under the prefix", min: 0);

        private readonly Option<long?> _bytes = new("--bytes")
        {
            Description = "Of the keys and values under the prefix: 2000000, 2MB or 2MiB",
            HelpName = "SIZE",
            CustomParser = ByteSize.Parse,
        };

        protected override Command Define() => new("set", "Set the limits that are given; a quota's other limits stay") { Prefix, _rate, _leases, _bytes, _keys };

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) => cluster.PostUntilDoneAsync(
            "/quota/set",
            Body(SubjectOf(parsed) with
            {
                RequestsPerSecond = parsed.GetValue(_rate),
                Leases = parsed.GetValue(_leases),
                Bytes = parsed.GetValue(_bytes),
                Keys = parsed.GetValue(_keys),
            }),
            cancellationToken);

        protected override int Show(ParseResult parsed, byte[] body) => ShowAll(Terminal, body);

        private static Option<long?> Count(string name, string description, long min) =>
            new(name) { Description = description, HelpName = "N", CustomParser = WholeNumber.OptionalFrom(min) };
    }

    private sealed class Delete(Terminal terminal) : OfOneQuota(terminal)
    {
        protected override Command Define() => new("delete", "Remove all limits of a user or a prefix; exit code 1 when it had none") { Prefix };

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.PostAsync("/quota/delete", Body(SubjectOf(parsed)), cancellationToken);

        protected override int Judge(byte[] body) => JsonSerializer.Deserialize(body, ApiJson.Default.ConditionalAnswer)!.Succeeded ? ExitCode.Done : ExitCode.No;

        protected override int Show(ParseResult parsed, byte[] body)
        {
            if (Judge(body) != ExitCode.Done)
                return Terminal.Fail(ExitCode.No, "there is no such quota; `dengine quota list` shows them");
            Terminal.Out.WriteLine("deleted");
            return ExitCode.Done;
        }
    }

    private sealed class List(Terminal terminal) : ClusterCommand(terminal)
    {
        protected override Command Define() => new("list", "Show each limit, and what is used of it");

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.GetAsync("/quotas", cancellationToken);

        protected override int Show(ParseResult parsed, byte[] body) => ShowAll(Terminal, body);
    }
}
