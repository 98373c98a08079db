using DEngine.Etcd.Rpc;
using DEngine.Etcd.Services.Keys;
using DEngine.Etcd.Serving;
using DEngine.Network.Responses;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Store;
using FilterType = DEngine.Etcd.Rpc.WatchCreateRequest.Types.FilterType;
using WatchRequest = DEngine.Protocol.KeyValue.WatchRequest;

namespace DEngine.Etcd.Services.Watches;

/// <summary>
/// One watch of a stream, which turns the store's batches into etcd's responses. The revisions of its <see cref="WatchHistory"/>, which precede
/// its creation, share responses. Each later revision gets its own response, unless the watch lags (see <see cref="WatchBacklog"/>).
/// The watches of a stream write one at a time, and a watch's turn is its exclusive access to the output. The events of an unread batch are
/// still in the store, and are read while they are sent.
/// </summary>
internal sealed class StreamedWatch(long id, WatchCreateRequest request, EtcdCall call, WatchOutput output, ProgressBarrier progress, CancellationToken ending)
    : IWatchProbe, IAsyncDisposable
{
    /// <summary>The size at which a response is split into fragments, which is etcd's request size limit.</summary>
    private const long FragmentBytesMax = 1536 << 10;

    private readonly CancellationTokenSource _cancelled = CancellationTokenSource.CreateLinkedTokenSource(ending);

    /// <summary>
    /// The complete revisions of the current read that have not been sent. They fit in the memory reserved for the watch, so they are far below the 1 MiB limit
    /// of a response with several revisions.
    /// </summary>
    private readonly Queue<WatchBatch> _unsent = new();

    private readonly WatchBacklog _backlog = new();

    private IAsyncEnumerator<WatchBatch>? _batches;
    private WatchRequest? _watch;

    /// <summary>Null once the history has been sent, and for a watch that does not start in the past.</summary>
    private WatchHistory? _history;
    private WatchBatch? _lastRead;
    private Action? _wake;
    private long _createdRevision;

    /// <summary>The lineages that the node had applied when the watch began. The watch ends if the node applies another one.</summary>
    private RevisionJumps _jumps = RevisionJumps.None;

    public long Id => id;

    public bool HasEnded { get; set; }

    /// <summary>Completes when the watch has ended, and the client has been notified.</summary>
    public Task Delivering { get; set; } = Task.CompletedTask;

    /// <summary>
    /// Returns whether an error ends only one watch. Any other error ends the stream, so that the client resumes all its watches on another node.
    /// </summary>
    public static bool EndsOneWatch(DEngineException error) => error switch
    {
        // Any overload except the limit on watches is transient, and a client never resumes a canceled watch.
        OverloadedException overload => overload.IsWatchLimit,
        _ => !TransientErrors.IsTransientForRead(error),
    };

    public bool BeginsAfter(long revision) => request.StartRevision - 1 > revision;

    public void Wake() => _wake?.Invoke();

    void IWatchProbe.OnOpened(Action wake, long storeRevision) => (_wake, _createdRevision) = (wake, storeRevision);

    void IWatchProbe.OnRead(WatchBatch last) => _lastRead = last;

    bool IWatchProbe.NeedsProgress(long revision) => revision >= _history?.End;

    void IWatchProbe.OnCaughtUp(long revision)
    {
        _backlog.OnCaughtUp();
        progress.OnDelivered(this, revision);
    }

    /// <summary>Finds the watch's starting position in the history, and notifies the client that the watch is created.</summary>
    public async Task OpenAsync(KeyRange keys)
    {
        // The client has seen the revision before its start, unless it starts where the lineage does.
        _jumps = await Revisions.JumpsForAsync(call, request.StartRevision, call.Linearizable, _cancelled.Token).ConfigureAwait(false);
        if (_jumps.IsSkipped(request.StartRevision) && _jumps.IsSkipped(request.StartRevision - 1)) throw StoreErrors.HistoryChanged();
        request.StartRevision = _jumps.Ceiling(request.StartRevision);
        KeyWatchOptions options = new()
        {
            FromRevision = request.StartRevision,
            WithPrevious = request.PrevKv,
            SkipPuts = request.Filters.Contains(FilterType.Noput),
            SkipDeletes = request.Filters.Contains(FilterType.Nodelete),
            WithProgress = true,
            Probe = this,
            LeavesLongUnread = true,
            EndsQuietly = true,
            StartsLocally = true,
        };
        _watch = new WatchRequest(keys, options);
        _batches = call.Store.WatchAsync(keys, options, _cancelled.Token).GetAsyncEnumerator(CancellationToken.None);
        await _batches.MoveNextAsync().ConfigureAwait(false);
        long position = _batches.Current.Revision;
        if (position < _createdRevision) _history = new WatchHistory(_createdRevision);
        if (request.StartRevision == 0) _jumps = call.Jumps;
        ResponseHeader header = call.Header(call.RevisionOf(_createdRevision, request.StartRevision == 0 ? position : long.MaxValue));
        await output.SendAsync(new WatchResponse { Header = header, WatchId = id, Created = true }).ConfigureAwait(false);
        progress.Add(this, position);
    }

    /// <returns>The error that ended the watch, or null if the client canceled it.</returns>
    public async Task<DEngineException?> DeliverAsync()
    {
        try
        {
            // A long history must not keep the stream's next request waiting.
            await Task.Yield();
            while (await _batches!.MoveNextAsync().ConfigureAwait(false))
            {
                if (call.Jumps.Offset != _jumps.Offset) throw StoreErrors.HistoryChanged();
                WatchBatch batch = _batches.Current;
                if (_history is not { } history || !await TryTakeAsHistoryAsync(history, batch).ConfigureAwait(false))
                {
                    if (batch.Events.Count > 0) _unsent.Enqueue(batch);
                    else if (batch.Unread is not null) await SendUnreadAsync(_batches).ConfigureAwait(false);
                    else if (request.ProgressNotify && !batch.More) await SendProgressAsync(batch.Revision).ConfigureAwait(false);
                }

                if (!ReferenceEquals(batch, _lastRead)) continue;
                _lastRead = null;
                while (_unsent.Count > 0) await SendReadAsync().ConfigureAwait(false);
            }

            ending.ThrowIfCancellationRequested();
            return null;
        }
        catch (OperationCanceledException) when (!ending.IsCancellationRequested)
        {
            return null;
        }
        catch (DEngineException error) when (EndsOneWatch(error))
        {
            return error;
        }
    }

    /// <returns><see cref="Delivering"/>.</returns>
    public Task CancelAsync()
    {
        try
        {
            _cancelled.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The watch has just ended by itself.
        }

        return Delivering;
    }

    public async ValueTask DisposeAsync()
    {
        if (_batches is not null) await _batches.DisposeAsync().ConfigureAwait(false);
        _cancelled.Dispose();
    }

    private void Add(WatchResponse response, IReadOnlyList<KeyEvent> events)
    {
        for (int i = 0; i < events.Count; i++) response.Events.Add(ItemMessage.EventOf(_jumps.ToEtcd(events[i])));
    }

    /// <summary>Adds a batch to the history, and sends each response of the history when it is complete.</summary>
    /// <returns>False if the batch has events that come after the history.</returns>
    private async ValueTask<bool> TryTakeAsHistoryAsync(WatchHistory history, WatchBatch batch)
    {
        bool isProgress = batch.Events.Count == 0 && batch.Unread is null, isLater = batch.Revision > history.End;
        if (!isProgress && !isLater)
        {
            if (history.IsFullBefore(batch)) await SendHistoryAsync(history, isLast: false).ConfigureAwait(false);
            history.Add(batch);
        }

        if (isLater || (batch.Revision == history.End && !batch.More))
        {
            _history = null;
            await SendHistoryAsync(history, isLast: true).ConfigureAwait(false);
        }

        return isProgress || !isLater;
    }

    /// <summary>
    /// Sends one response of the history. It never has to wait for a progress request, because any request that follows the watch's creation covers the whole
    /// history.
    /// </summary>
    private async Task SendHistoryAsync(WatchHistory history, bool isLast)
    {
        List<RevisionEvents> revisions = history.Take();
        if (revisions.Count == 0) return;

        // Some clients resume after the header's revision, so only the last response may have the store's revision.
        long revision = isLast ? history.End : revisions[^1].Revision;
        await output.TakeTurnAsync().ConfigureAwait(false);
        try
        {
            using ResponseScope scope = new(call.Keys.Service, call.Node.Limits.ResponsePool);
            await WriteListAsync(revision, new EventList(scope, _watch!, revisions), revisions.Sum(static events => events.Count)).ConfigureAwait(false);
        }
        finally
        {
            output.EndTurn();
        }

        progress.OnDelivered(this, revision);
    }

    /// <summary>Sends the revisions that were read, as far as a pending progress request allows. They share one turn and one flush.</summary>
    private async Task SendReadAsync()
    {
        await progress.WaitToSendAsync(this, _unsent.Peek().Revision).ConfigureAwait(false);

        // A header has the revision of its response's last event, not the store's, because some clients resume after it.
        ResponseHeader header = call.Header(0);
        long revision;
        await output.TakeTurnAsync().ConfigureAwait(false);
        try
        {
            (long revisionMax, long storeRevision) = (progress.RevisionMax, call.Keys.Revision);
            do
            {
                (revision, IReadOnlyList<KeyEvent> events) = _unsent.Dequeue();
                header.Revision = _jumps.TokenOf(revision);
                _backlog.OnSending(revision, storeRevision);
                if (!_backlog.IsBehind && events is [var only] && output.TryWriteShort(header, id, _jumps.ToEtcd(only))) continue;
                WatchResponse response = new() { Header = header, WatchId = id };
                Add(response, events);
                while (_backlog.IsBehind && HasUnsentThrough(revisionMax))
                {
                    (revision, events) = _unsent.Dequeue();
                    header.Revision = _jumps.TokenOf(revision);
                    Add(response, events);
                }

                await output.WriteAsync(response).ConfigureAwait(false);
            }
            while (HasUnsentThrough(revisionMax));
            await output.FlushSoonAsync().ConfigureAwait(false);
        }
        finally
        {
            output.EndTurn();
        }

        progress.OnDelivered(this, revision);
    }

    private bool HasUnsentThrough(long revision) => _unsent.TryPeek(out WatchBatch? next) && next.Revision <= revision;

    /// <summary>Sends the revision that starts with the current batch.</summary>
    private async Task SendUnreadAsync(IAsyncEnumerator<WatchBatch> batches)
    {
        long revision = batches.Current.Revision;

        // This wait must come before taking the turn, because the progress response needs the turn too.
        await progress.WaitToSendAsync(this, revision).ConfigureAwait(false);
        await output.TakeTurnAsync().ConfigureAwait(false);
        try
        {
            await WriteUnreadAsync(batches).ConfigureAwait(false);
        }
        finally
        {
            output.EndTurn();
        }

        progress.OnDelivered(this, revision);
    }

    private async Task WriteUnreadAsync(IAsyncEnumerator<WatchBatch> batches)
    {
        (long revision, UnreadEvents events) = (batches.Current.Revision, batches.Current.Unread!);
        while (batches.Current.More && await batches.MoveNextAsync().ConfigureAwait(false))
            events = events with { Count = events.Count + (batches.Current.Unread?.Count ?? 0) };
        using ResponseScope scope = new(call.Keys.Service, call.Node.Limits.ResponsePool);
        await WriteListAsync(revision, new EventList(scope, revision, events), events.Count).ConfigureAwait(false);
    }

    private async Task WriteListAsync(long revision, EventList list, long eventCount)
    {
        ItemMessage type = ItemMessage.Event.With(_jumps);
        WatchResponse response;
        do
        {
            long count = request.Fragment ? list.Measure(item => ItemMessage.BytesSize(type.SizeOf(item)), bytesMax: FragmentBytesMax).Count : eventCount;
            StreamedResponse lists = new(call.Node.Limits.ResponsePool);
            response = new WatchResponse { Header = call.Header(revision), WatchId = id };
            response.Fragment = lists.Add(response, WatchResponse.EventsFieldNumber, type, list, count).More;
            if (lists.ExceedsMessage)
                throw new InvalidRequestException(
                    $"The events of revision {revision} exceed 2 GiB. Enable the watch's fragment option, or disable prev_kv.", ErrorCodes.TooLarge);
            await output.WriteAsync(response, lists).ConfigureAwait(false);
        }
        while (response.Fragment);
    }

    /// <summary>
    /// Sends a progress notification. The watch's position is a log index and may exceed the store's last change, so it is capped at the store's revision.
    /// </summary>
    private async Task SendProgressAsync(long position)
    {
        long revision = Math.Min(position, call.Keys.Revision);
        if (BeginsAfter(revision)) return;
        await progress.WaitToSendAsync(this, revision).ConfigureAwait(false);
        await output.SendAsync(new WatchResponse { Header = call.Header(revision), WatchId = id }).ConfigureAwait(false);
    }
}
