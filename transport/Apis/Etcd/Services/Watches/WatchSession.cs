using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using DEngine.Etcd.Rpc;
using DEngine.Etcd.Services.Keys;
using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Etcd.Services.Watches;

/// <summary>Serves one watch stream and its watches. Requests are processed one at a time, and each watch delivers its events on its own task.</summary>
internal sealed class WatchSession : IAsyncDisposable
{
    /// <summary>The watch ID in a response that applies to no watch, or to all of them.</summary>
    private const long NoWatch = -1;

    private static readonly ByteString LeastKey = ByteString.CopyFrom(0);

    private readonly EtcdNode _node;
    private readonly EtcdCall _call;
    private readonly HttpContext _http;
    private readonly CancellationTokenSource _ending;
    private readonly WatchOutput _output;
    private readonly ProgressBarrier _progress = new();
    private readonly ConcurrentDictionary<long, StreamedWatch> _watches = new();
    private Exception? _failure;
    private long _nextId;

    public WatchSession(EtcdNode node, EtcdCall call, IServerStreamWriter<WatchResponse> responses, ServerCallContext context)
    {
        (_node, _call, _http) = (node, call, context.GetHttpContext());
        _ending = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, node.Stopping);
        _output = new WatchOutput(responses, _http, _ending.Token);
    }

    /// <summary>Serves the stream. It ends only with an exception, because events continue after the client's last request.</summary>
    public async Task RunAsync(IAsyncStreamReader<WatchRequest> requests)
    {
        try
        {
            while (await requests.MoveNext(_ending.Token).ConfigureAwait(false)) await ServeAsync(requests.Current).ConfigureAwait(false);
            await Task.Delay(Timeout.Infinite, _ending.Token).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            Fail(error);
        }

        await Task.WhenAll(_watches.Values.Select(watch => watch.Delivering)).ConfigureAwait(false);
        ExceptionDispatchInfo.Throw(_failure!);
    }

    public async ValueTask DisposeAsync()
    {
        await _output.DisposeAsync().ConfigureAwait(false);
        _ending.Dispose();
    }

    private Task ServeAsync(WatchRequest request) => request.RequestUnionCase switch
    {
        WatchRequest.RequestUnionOneofCase.CreateRequest => CreateAsync(request.CreateRequest),
        WatchRequest.RequestUnionOneofCase.CancelRequest => CancelAsync(request.CancelRequest.WatchId),
        WatchRequest.RequestUnionOneofCase.ProgressRequest => _progress.RespondAsync(
            () => _call.Keys.Revision, revision => _output.SendAsync(new WatchResponse { Header = _call.Header(revision), WatchId = NoWatch }), _ending.Token),

        // etcd ignores an unknown request.
        _ => Task.CompletedTask,
    };

    private async Task CreateAsync(WatchCreateRequest request)
    {
        // The client may learn that a watch has ended, and reuse its ID, before that watch has been removed from the table.
        if (_watches.TryGetValue(request.WatchId, out StreamedWatch? earlier) && earlier.HasEnded) await earlier.Delivering.ConfigureAwait(false);
        KeyRange keys = Requests.RangeOf(request.Key.IsEmpty ? LeastKey : request.Key, request.RangeEnd);
        string? rejection = request.StartRevision < 0 ? EtcdErrors.CompactedText
            : !keys.Contains(keys.Start.Span) ? "mvcc: watcher range is empty"
            : request.WatchId != 0 && _watches.ContainsKey(request.WatchId) ? "mvcc: duplicate watch ID provided on the WatchStream"
            : await OpenAsync(keys, request).ConfigureAwait(false);
        if (rejection is null) return;
        await _output.SendAsync(new WatchResponse { Header = _call.Header(), WatchId = NoWatch, Created = true, Canceled = true, CancelReason = rejection })
            .ConfigureAwait(false);
    }

    /// <returns>The reason why the watch was rejected, or null if it was created.</returns>
    private async Task<string?> OpenAsync(KeyRange keys, WatchCreateRequest request)
    {
        while (request.WatchId == 0 && _watches.ContainsKey(_nextId)) _nextId++;
        StreamedWatch watch = new(request.WatchId == 0 ? _nextId : request.WatchId, request, _call, _output, _progress, _ending.Token);
        try
        {
            await watch.OpenAsync(keys).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            await watch.DisposeAsync().ConfigureAwait(false);
            if (error is not DEngineException rejection || !StreamedWatch.EndsOneWatch(rejection)) throw;
            if (rejection is not (RevisionCompactedException or { Code: ErrorCodes.HistoryChanged })) return ReasonOf(rejection);
            await _output.SendAsync(new WatchResponse { Header = _call.Header(), WatchId = watch.Id, Created = true }).ConfigureAwait(false);
            await SendEndAsync(watch.Id, rejection).ConfigureAwait(false);
            if (request.WatchId == 0) _nextId++;
            return null;
        }

        if (request.WatchId == 0) _nextId++;
        _watches[watch.Id] = watch;
        watch.Delivering = DeliverAsync(watch);
        return null;
    }

    /// <summary>Cancels a watch. An unknown ID gets no response.</summary>
    private Task CancelAsync(long id) => _watches.TryGetValue(id, out StreamedWatch? watch) ? watch.CancelAsync() : Task.CompletedTask;

    /// <summary>Delivers a watch's events until it ends, and never throws. The watch is removed from the table last, so that the stream outlives it.</summary>
    private async Task DeliverAsync(StreamedWatch watch)
    {
        try
        {
            DEngineException? end = await watch.DeliverAsync().ConfigureAwait(false);
            watch.HasEnded = true;
            await SendEndAsync(watch.Id, end).ConfigureAwait(false);
            _progress.Remove(watch);
        }
        catch (Exception error)
        {
            Fail(error);
        }

        await watch.DisposeAsync().ConfigureAwait(false);
        _watches.TryRemove(watch.Id, out _);
    }

    /// <summary>
    /// Notifies the client that a watch has ended. A changed lineage is reported as a compaction, because in both cases the client must read the current state
    /// again.
    /// </summary>
    private Task SendEndAsync(long id, DEngineException? end) => _output.SendAsync(end switch
    {
        null => new WatchResponse { Header = _call.Header(), WatchId = id, Canceled = true },
        RevisionCompactedException compacted => Compacted(id, compacted.CompactRevision, reason: ""),
        { Code: ErrorCodes.HistoryChanged } => Compacted(id, _call.Keys.Revision, end.Message),
        _ => new WatchResponse { Header = _call.Header(), WatchId = id, Canceled = true, CancelReason = ReasonOf(end) },
    });

    private WatchResponse Compacted(long id, long revision, string reason) =>
        new() { Header = _call.Header(0), WatchId = id, Canceled = true, CompactRevision = _call.Jumps.TokenOf(revision), CancelReason = reason };

    /// <summary>
    /// Returns the cancel reason for an error. A reason is free text, so an exceeded limit can name its setting. Errors that etcd also returns here are
    /// formatted as Go prints them.
    /// </summary>
    private string ReasonOf(DEngineException rejection)
    {
        if (rejection is OverloadedException or InvalidRequestException) return rejection.Message;
        Status status = EtcdErrors.From(rejection, _node, _http).Status;
        return $"rpc error: code = {status.StatusCode} desc = {status.Detail}";
    }

    private void Fail(Exception error)
    {
        if (Interlocked.CompareExchange(ref _failure, error, null) is null) _ending.Cancel();
    }
}
