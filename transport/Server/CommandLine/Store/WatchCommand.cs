using System.CommandLine;
using System.Net;
using System.Text;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed record RevisionResponseBody(long Revision, EventResponseBody[] Events, TimeSpanResponseBody? Time = null);

internal sealed record EventResponseBody(string Type, string Key, string? Value, string? Encoding, string? KeyEncoding, EntryResponseBody? Previous);

/// <summary>
/// Implements <c>watch</c>, which prints changes until it is interrupted. If its node fails or stops responding, it resumes on another node after the last
/// revision received.
/// </summary>
internal sealed class WatchCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly Argument<string> _key = new("KEY") { Description = "The key" };
    private readonly Option<bool> _prefix = new("--prefix") { Description = "Watch all keys that begin with KEY" };
    private readonly Option<bool> _previous = new("--previous") { Description = "Also print the previous value of each changed key, in the last column" };
    private readonly Option<bool> _progress = new("--progress")
    {
        Description = "Print a line when the watch is established, and periodically while nothing changes",
    };

    private readonly Option<bool> _showTime = ChangeTimes.MakeOption();
    private readonly Option<DateTimeOffset?> _at = TimeOption.Make("Start with the first change after this time");
    private readonly Option<long?> _from = new("--from-revision")
    {
        Description = "Start with the changes in this revision. Default: only new changes",
        HelpName = "N",
        CustomParser = WholeNumber.OptionalFrom(0L),
    };

    protected override Command Define()
    {
        Command command = new("watch", "Print changes until interrupted\nEach line has the revision, put or delete, the key and the value, separated by tabs.")
        {
            _key, _prefix, _from, _at, _previous, _progress, _showTime,
        };
        TimeOption.Exclude(command, _from, _at);
        return command;
    }

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
        parsed.GetValue(_at) is { } time
        ? RevisionOptions.AtAsync(cluster, time, revision => WatchAsync(cluster, parsed, revision + 1, cancellationToken), cancellationToken)
        : WatchAsync(cluster, parsed, parsed.GetValue(_from) ?? 0, cancellationToken);

    protected override int Show(ParseResult parsed, byte[] body) => ExitCode.Done;

    private async Task<ClusterReply> WatchAsync(ClusterClient cluster, ParseResult parsed, long from, CancellationToken cancellationToken)
    {
        string path = $"/watch?{(parsed.GetValue(_prefix) ? "prefix" : "key")}={Uri.EscapeDataString(parsed.GetRequiredValue(_key))}"
            + $"&from_revision={from}&previous={parsed.GetValue(_previous)}{(parsed.GetValue(_showTime) ? "&times=true" : "")}";
        Terminal output = Terminal.NoticingClosedPipe();
        try
        {
            while (true)
            {
                EventReader events =
                    new(json => cluster.LastEventId = Print(output, json, IsJson(parsed), parsed.GetValue(_progress), parsed.GetValue(_showTime)));
                if (await FollowAsync(cluster, path, events, cancellationToken).ConfigureAwait(false) is { } end)
                    return end;

                // From now on, wait for nodes that are down, because nodes that were reachable a moment ago may be restarting.
                cluster.Waits = true;
                await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or CommandFailedException { ExitCode: ExitCode.Done })
        {
            return ClusterReply.Printed;
        }
        catch (UnreachableException e) when (cluster.LastEventId is { } seen)
        {
            throw new UnreachableException(
                $"no node in --endpoints can serve the watch anymore; resume with --from-revision {seen + 1}. The last error: {e.Message}", e.Code);
        }
    }

    /// <returns>The error response that ends the watch, or null if the watch should resume with a new request.</returns>
    private static async Task<ClusterReply?> FollowAsync(ClusterClient cluster, string path, EventReader events, CancellationToken cancellationToken)
    {
        try
        {
            ClusterReply reply = await cluster.DownloadAsync(path, events.Receive, cancellationToken).ConfigureAwait(false);
            if (reply.Status != HttpStatusCode.OK || !events.HasBegun)
                return reply with { Status = reply.Status == HttpStatusCode.OK ? HttpStatusCode.BadGateway : reply.Status };
        }
        catch (Exception e) when (e is UnreachableException or IOException && events.HasBegun)
        {
            return null;
        }

        ClusterReply? error = events.Error is { } json ? new ClusterReply(HttpStatusCode.Gone, json) : null;
        return error is { } last && !TransientErrors.IsTransientForRead(ClusterClient.ReadError(last).Error) ? last : null;
    }

    /// <returns>The revision up to which all changes have been printed.</returns>
    private static long Print(Terminal output, byte[] json, bool isJson, bool withProgress, bool withTime)
    {
        RevisionResponseBody revision = JsonSerializer.Deserialize(json, ApiJson.Default.RevisionResponseBody)!;
        try
        {
            if (revision.Events.Length == 0 && !withProgress)
                return revision.Revision;
            if (isJson)
                output.Out.WriteLine(Encoding.UTF8.GetString(json));
            else if (revision.Events.Length == 0)
                output.Out.WriteLine($"{(withTime ? "\t" : "")}{revision.Revision}\tprogress");
            else
                Array.ForEach(revision.Events, change => Print(output, withTime ? $"{ChangeTimes.Text(revision.Time)}\t" : "", revision.Revision, change));
            return revision.Revision;
        }
        catch (IOException e)
        {
            throw new CommandFailedException(CommandLine.Terminal.IsClosedPipe(e) ? ExitCode.Done : ExitCode.Unreachable,
                $"revision {revision.Revision} cannot be printed: {e.Message}");
        }
    }

    private static void Print(Terminal output, string timeColumn, long revision, EventResponseBody change)
    {
        output.Out.Write($"{timeColumn}{revision}\t{change.Type}\t");
        output.Write(EntryResponseBody.Bytes(change.Key, change.KeyEncoding), change.Value is null && change.Previous is null ? "" : "\t");
        output.Write(EntryResponseBody.Bytes(change.Value, change.Encoding), change.Previous is null ? "" : "\t");
        output.Write(change.Previous?.ValueBytes ?? [], Environment.NewLine);
    }
}
