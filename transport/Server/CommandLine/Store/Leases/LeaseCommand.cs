using System.CommandLine;
using System.Net;
using System.Text.Json;
using DEngine.Server.CommandLine.KeyValue;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Leases;

internal sealed record LeaseRequest(string? Id = null, double? TtlSecs = null);

internal sealed record LeaseResponseBody(string Id, double TtlSecs, double GrantedTtlSecs, int KeyCount, EntryResponseBody[]? Keys, string? Owner);

internal sealed record OwnedLeasesRequest(string? Owner, bool? Ownerless, string? From);

internal sealed record OwnedLeasesResponseBody(long Revoked, string? Next);

internal sealed record LeasesResponseBody(LeaseResponseBody[] Leases);

/// <summary>Implements the <c>lease</c> commands, which grant, renew, revoke and show leases.</summary>
internal static class LeaseCommand
{
    public static Command Build(Terminal terminal) => new("lease", "Manage leases, whose keys are deleted when the lease expires or is revoked")
    {
        new Grant(terminal).Build(),
        new KeepAlive(terminal).Build(),
        new Revoke(terminal).Build(),
        new List(terminal).Build(),
        new ShowOne(terminal).Build(),
    };

    private static LeaseResponseBody Read(byte[] body) => JsonSerializer.Deserialize(body, ApiJson.Default.LeaseResponseBody)!;

    private static byte[] Body(LeaseRequest request) => JsonSerializer.SerializeToUtf8Bytes(request, ApiJson.Default.LeaseRequest);

    private static string Line(LeaseResponseBody lease) =>
        $"{lease.Id}\t{lease.TtlSecs:0.#} of {lease.GrantedTtlSecs} s left\t{lease.KeyCount} {(lease.KeyCount == 1 ? "key" : "keys")}"
        + (lease.Owner is null ? "" : $"\tof {ScreenText.Quote(lease.Owner)}");

    private sealed class Grant(Terminal terminal) : ClusterCommand(terminal)
    {
        private readonly Argument<double?> _seconds = new("SECONDS")
        {
            Description = "The time to live (TTL), which restarts at each renewal",
            Arity = ArgumentArity.ExactlyOne,
            CustomParser = LeaseArguments.Seconds,
        };

        protected override Command Define() => new("grant", "Create a lease, and print its ID") { _seconds };

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.PostAsync("/lease/grant", Body(new LeaseRequest(TtlSecs: parsed.GetValue(_seconds))), cancellationToken);

        protected override int Show(ParseResult parsed, byte[] body)
        {
            Terminal.Out.WriteLine(Read(body).Id);
            return ExitCode.Done;
        }
    }

    private abstract class SingleLeaseCommand(Terminal terminal) : ClusterCommand(terminal)
    {
        protected Argument<long?> Id { get; } = new("ID") { Description = "The lease ID", Arity = ArgumentArity.ExactlyOne, CustomParser = LeaseArguments.Id };

        protected byte[] BodyOf(ParseResult parsed) => Body(new LeaseRequest($"{parsed.GetValue(Id)}"));
    }

    private sealed class KeepAlive(Terminal terminal) : SingleLeaseCommand(terminal)
    {
        private const double PauseSecondsMax = 3_600;

        private readonly Option<bool> _repeat = new("--repeat") { Description = "Keep renewing the lease, three times per TTL, until interrupted" };

        protected override Command Define() => new("keepalive", "Renew a lease once; exit code 1 if it has expired or been revoked") { Id, _repeat };

        protected override async Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
        {
            ClusterReply reply = await RenewAsync().ConfigureAwait(false);
            try
            {
                while (parsed.GetValue(_repeat) && reply.Status == HttpStatusCode.OK)
                {
                    _ = Print(parsed, reply.Body);
                    cluster.Waits = true;
                    await Task.Delay(TimeSpan.FromSeconds(Math.Min(Read(reply.Body).TtlSecs / 3, PauseSecondsMax)), cancellationToken).ConfigureAwait(false);
                    reply = await RenewAsync().ConfigureAwait(false);
                }
                return reply;
            }
            catch (OperationCanceledException)
            {
                return ClusterReply.Printed;
            }

            Task<ClusterReply> RenewAsync() => cluster.PostUntilDoneAsync("/lease/keepalive", BodyOf(parsed), cancellationToken);
        }

        protected override int Show(ParseResult parsed, byte[] body)
        {
            Terminal.Out.WriteLine($"renewed for {Read(body).TtlSecs} s");
            return ExitCode.Done;
        }
    }

    private sealed class Revoke(Terminal terminal) : SingleLeaseCommand(terminal)
    {
        private readonly Option<string> _owner = new("--owner")
        {
            Description = "Revoke all leases that this user has granted, instead of a single lease",
            HelpName = "NAME",
        };

        private readonly Option<bool> _ownerless = new("--ownerless") { Description = "Revoke all leases that have no owner, instead of a single lease" };

        protected override Command Define()
        {
            Id.Arity = ArgumentArity.ZeroOrOne;
            Command command = new("revoke", "Revoke a lease, and delete its keys; exit code 1 if it has already expired or been revoked")
            {
                Id, _owner, _ownerless,
            };
            command.Validators.Add(given =>
            {
                bool[] choices = [given.GetResult(Id) is { Tokens.Count: > 0 }, given.GetResult(_owner) is not null, given.GetValue(_ownerless)];
                if (choices.Count(static isGiven => isGiven) != 1)
                    given.AddError("specify exactly one of a lease ID, --owner NAME or --ownerless");
            });
            return command;
        }

        protected override async Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
        {
            if (!IsBulkRevoke(parsed))
                return await cluster.PostAsync("/lease/revoke", BodyOf(parsed), cancellationToken).ConfigureAwait(false);
            string? owner = parsed.GetValue(_owner);
            OwnedLeasesResponseBody all = new(Revoked: 0, Next: null);
            do
            {
                byte[] request = JsonSerializer.SerializeToUtf8Bytes(
                    new OwnedLeasesRequest(owner, owner is null ? true : null, all.Next), ApiJson.Default.OwnedLeasesRequest);
                ClusterReply reply = await cluster.PostUntilDoneAsync("/leases/revoke", request, cancellationToken).ConfigureAwait(false);
                if (reply.Status != HttpStatusCode.OK)
                    return reply;
                OwnedLeasesResponseBody piece = ReadOwned(reply.Body);
                all = piece with { Revoked = all.Revoked + piece.Revoked };
            }
            while (all.Next is not null);
            return new ClusterReply(HttpStatusCode.OK, JsonSerializer.SerializeToUtf8Bytes(all, ApiJson.Default.OwnedLeasesResponseBody));
        }

        protected override int Show(ParseResult parsed, byte[] body)
        {
            long? count = IsBulkRevoke(parsed) ? ReadOwned(body).Revoked : null;
            Terminal.Out.WriteLine(count is null ? "revoked" : $"revoked {count} {(count == 1 ? "lease" : "leases")}");
            if (count == 0)
                Terminal.Warn("`dengine lease list` shows the owners. The lease of a key with its own TTL is listed without an owner, and is not revoked");
            return ExitCode.Done;
        }

        private static OwnedLeasesResponseBody ReadOwned(byte[] body) => JsonSerializer.Deserialize(body, ApiJson.Default.OwnedLeasesResponseBody)!;

        private bool IsBulkRevoke(ParseResult parsed) => parsed.GetValue(_owner) is not null || parsed.GetValue(_ownerless);
    }

    private sealed class ShowOne(Terminal terminal) : SingleLeaseCommand(terminal)
    {
        protected override Command Define() =>
            new("show", "Show the remaining TTL of a lease, and its keys") { Arguments = { Id }, Aliases = { "timetolive" } };

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.GetAsync($"/lease?id={parsed.GetValue(Id)}&keys=true", cancellationToken);

        protected override int Show(ParseResult parsed, byte[] body)
        {
            LeaseResponseBody lease = Read(body);
            Terminal.Out.WriteLine(Line(lease));
            foreach (EntryResponseBody key in lease.Keys ?? [])
                key.WriteLine(Terminal);
            return ExitCode.Done;
        }
    }

    private sealed class List(Terminal terminal) : ClusterCommand(terminal)
    {
        protected override Command Define() => new("list", "Show all leases: ID, remaining TTL, number of keys and owner");

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.GetAsync("/leases", cancellationToken);

        protected override int Show(ParseResult parsed, byte[] body)
        {
            foreach (LeaseResponseBody lease in JsonSerializer.Deserialize(body, ApiJson.Default.LeasesResponseBody)!.Leases)
                Terminal.Out.WriteLine(Line(lease));
            return ExitCode.Done;
        }
    }
}
