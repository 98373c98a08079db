using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Quotas;

internal sealed record QuotaRequest(string? User, string? Prefix, long? RequestsPerSecond = null, long? Leases = null, long? Bytes = null, long? Keys = null);

internal sealed record QuotaResponseBody(string? User, string? Prefix, string Resource, long Limit, long Used);

internal sealed record QuotasResponseBody(QuotaResponseBody[] Quotas);

/// <summary>Implements the <c>quota</c> commands, which set, show and remove the limits of users and prefixes.</summary>
internal static class QuotaCommands
{
    public static Command Build(Terminal terminal) => new("quota", "Limit a user's requests and leases, or the bytes and keys under a prefix")
    {
        new Set(terminal).BuildWithSubject(),
        new List(terminal).Build(),
        new Remove(terminal).BuildWithSubject(),
    };

    private static int ShowAll(Terminal terminal, byte[] body)
    {
        foreach (QuotaResponseBody quota in JsonSerializer.Deserialize(body, ApiJson.Default.QuotasResponseBody)!.Quotas)
        {
            string subject = quota.User is { } user ? $"user {ScreenText.Quote(user)}" : $"prefix {ScreenText.Quote(quota.Prefix!)}";
            terminal.Out.WriteLine($"{subject}\t{quota.Used} of {quota.Limit} {quota.Resource.Replace('_', ' ')}");
        }

        return ExitCode.Done;
    }

    /// <summary>A command about the quota of one user or prefix.</summary>
    private abstract class SingleQuotaCommand(Terminal terminal) : ClusterCommand(terminal)
    {
        protected QuotaSubject Subject { get; } = new();

        public Command BuildWithSubject() => Subject.AddTo(Build());

        protected static byte[] Body(QuotaRequest request) => JsonSerializer.SerializeToUtf8Bytes(request, ApiJson.Default.QuotaRequest);
    }

    private sealed class Set(Terminal terminal) : SingleQuotaCommand(terminal)
    {
        private readonly Option<long?> _rate = Count("--requests-per-second", "The user's rate limit, on each node", min: 1);
        private readonly Option<long?> _leases = Count("--leases", "The maximum number of leases that the user has granted", min: 0);
        private readonly Option<long?> _keys = Count("--keys", "The maximum number of keys under the prefix", min: 0);

        private readonly Option<long?> _bytes = new("--bytes")
        {
            Description = "The maximum total size of the keys and values under the prefix, such as 2000000, 2MB or 2MiB",
            HelpName = "SIZE",
            CustomParser = ByteSize.Parse,
        };

        protected override Command Define() => new("set", "Set the specified limits; the quota's other limits are unchanged") { _rate, _leases, _bytes, _keys };

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.PostUntilDoneAsync(
            "/quota/set",
            Body(Subject.Of(parsed) with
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

    private sealed class Remove(Terminal terminal) : SingleQuotaCommand(terminal)
    {
        protected override Command Define() => new("remove", "Remove all limits of a user or a prefix; exit code 1 when it had none");

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.PostAsync("/quota/delete", Body(Subject.Of(parsed)), cancellationToken);

        protected override int ExitCodeOf(byte[] body) =>
            JsonSerializer.Deserialize(body, ApiJson.Default.ConditionalResponseBody)!.Succeeded ? ExitCode.Done : ExitCode.No;

        protected override int Show(ParseResult parsed, byte[] body)
        {
            if (ExitCodeOf(body) != ExitCode.Done)
                return Terminal.Fail(ExitCode.No, "there is no such quota; `dengine quota list` shows all quotas");
            Terminal.Out.WriteLine("deleted");
            return ExitCode.Done;
        }
    }

    private sealed class List(Terminal terminal) : ClusterCommand(terminal)
    {
        protected override Command Define() => new("list", "Show each limit and its current usage");

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.GetAsync("/quotas", cancellationToken);

        protected override int Show(ParseResult parsed, byte[] body) => ShowAll(Terminal, body);
    }
}
