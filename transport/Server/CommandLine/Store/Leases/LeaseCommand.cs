using System.CommandLine;
using System.Net;
using System.Text.Json;
using DEngine.Server.CommandLine.KeyValue;

namespace DEngine.Server.CommandLine.Leases;

internal sealed record LeaseRequest(string? Id = null, double? TtlSecs = null);

internal sealed record LeaseAnswer(string Id, double TtlSecs, double GrantedTtlSecs, int KeyCount, EntryAnswer[]? Keys);

internal sealed record LeasesAnswer(LeaseAnswer[] Leases);

/// <summary><c>lease</c>: grants, renews, ends and shows leases.</summary>
internal static class LeaseCommand
{
    public static Command Build(Terminal terminal) => new("lease", "Leases: their keys are deleted when they end")
    {
        new Grant(terminal).Build(),
        new KeepAlive(terminal).Build(),
        new Revoke(terminal).Build(),
        new List(terminal).Build(),
        new ShowOne(terminal).Build(),
    };

    private static LeaseAnswer Read(byte[] body) => JsonSerializer.Deserialize(body, ApiJson.Default.LeaseAnswer)!;

    private static byte[] Body(LeaseRequest request) => JsonSerializer.SerializeToUtf8Bytes(request, ApiJson.Default.LeaseRequest);

    private static string Line(LeaseAnswer lease) =>
        $"{lease.Id}\t{lease.TtlSecs:0.#} of {lease.GrantedTtlSecs} s left\t{lease.KeyCount} {(lease.KeyCount == 1 ? "key" : "keys")}";

    private sealed class Grant(Terminal terminal) : ClusterCommand(terminal)
    {
        private readonly Argument<double?> _seconds = new("SECONDS")
        {
            Description = "How long it lives after each renewal",
            Arity = ArgumentArity.ExactlyOne,
            CustomParser = LeaseArguments.Seconds,
        };

        protected override Command Define() => new("grant", "Make a lease, and print its id") { _seconds };

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.PostAsync("/lease/grant", Body(new LeaseRequest(TtlSecs: parsed.GetValue(_seconds))), cancellationToken);

        protected override int Show(ParseResult parsed, byte[] body)
        {
            Terminal.Out.WriteLine(Read(body).Id);
            return ExitCode.Done;
        }
    }

    private abstract class OfOneLease(Terminal terminal) : ClusterCommand(terminal)
    {
        protected Argument<long?> Id { get; } = new("ID") { Description = "The lease", Arity = ArgumentArity.ExactlyOne, CustomParser = LeaseArguments.Id };

        protected byte[] BodyOf(ParseResult parsed) => Body(new LeaseRequest($"{parsed.GetValue(Id)}"));
    }

    private sealed class KeepAlive(Terminal terminal) : OfOneLease(terminal)
    {
        private const double PauseSecondsMax = 3_600;

        private readonly Option<bool> _repeat = new("--repeat") { Description = "Go on renewing it, three times in each time to live, until interrupted" };

        protected override Command Define() => new("keepalive", "Renew a lease once; exit code 1 when it has ended") { Id, _repeat };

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

    private sealed class Revoke(Terminal terminal) : OfOneLease(terminal)
    {
        protected override Command Define() => new("revoke", "End a lease, and delete its keys; exit code 1 when it had ended") { Id };

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.PostAsync("/lease/revoke", BodyOf(parsed), cancellationToken);

        protected override int Show(ParseResult parsed, byte[] body)
        {
            Terminal.Out.WriteLine("revoked");
            return ExitCode.Done;
        }
    }

    private sealed class ShowOne(Terminal terminal) : OfOneLease(terminal)
    {
        protected override Command Define() => new("show", "Show the time that a lease has left, and its keys") { Arguments = { Id }, Aliases = { "timetolive" } };

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.GetAsync($"/lease?id={parsed.GetValue(Id)}&keys=true", cancellationToken);

        protected override int Show(ParseResult parsed, byte[] body)
        {
            LeaseAnswer lease = Read(body);
            Terminal.Out.WriteLine(Line(lease));
            foreach (EntryAnswer key in lease.Keys ?? [])
                key.WriteLine(Terminal);
            return ExitCode.Done;
        }
    }

    private sealed class List(Terminal terminal) : ClusterCommand(terminal)
    {
        protected override Command Define() => new("list", "Show all leases: id, time left and number of keys");

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.GetAsync("/leases", cancellationToken);

        protected override int Show(ParseResult parsed, byte[] body)
        {
            foreach (LeaseAnswer lease in JsonSerializer.Deserialize(body, ApiJson.Default.LeasesAnswer)!.Leases)
                Terminal.Out.WriteLine(Line(lease));
            return ExitCode.Done;
        }
    }
}
