using DEngine.Etcd.Rpc;
using DEngine.Etcd.Serving;
using DEngine.Network.Answers;
using DEngine.Protocol.KeyValue;
using FilterType = DEngine.Etcd.Rpc.WatchCreateRequest.Types.FilterType;

namespace DEngine.Etcd.Services.Watches;

/// <summary>One watch of a stream: it turns the store's batches into etcd's answers. Each revision gets its own answer, unless the watch is behind.</summary>
internal sealed class StreamedWatch(long id, WatchCreateRequest request, EtcdCall call, WatchOutput output, ProgressBarrier progress, CancellationToken ending)
    : IWatchProbe, IAsyncDisposable
{
    /// <summary>etcd's limit of a request, at which it cuts fragments.</summary>
    private const long FragmentBytesMax = 1536 << 10;

    private readonly CancellationTokenSource _cancelled = CancellationTokenSource.CreateLinkedTokenSource(ending);

    /// <summary>Whole revisions of the present read. They are within the watch's loan, so far below the 1 MiB that an answer of several may have.</summary>
    private readonly Queue<WatchBatch> _unsent = new();

    private readonly WatchBacklog _backlog = new();

    private IAsyncEnumerator<WatchBatch>? _batches;
    private WatchBatch? _lastRead;
    private Action? _wake;

    public long Id => id;

    public bool HasEnded { get; set; }

    /// <summary>Completes when the watch has ended, and has said so.</summary>
    public Task Delivering { get; set; } = Task.CompletedTask;

    /// <summary>Any other error ends the stream, so that the client resumes all its watches at another node.</summary>
    public static bool EndsOneWatch(DEngineException error) => error switch
    {
        // Any overload but the limit on watches passes, and a client never resumes a cancelled watch.
        OverloadedException => error.Message.Contains("raft.watch.max_watcher_count", StringComparison.Ordinal),
        _ => !PassingErrors.OfRead(error),
    };

    public bool BeginsAfter(long revision) => request.StartRevision - 1 > revision;

    public void Wake() => _wake?.Invoke();

    void IWatchProbe.OnOpened(Action wake) => _wake = wake;

    void IWatchProbe.OnRead(WatchBatch last) => _lastRead = last;

    void IWatchProbe.OnCaughtUp(long revision)
    {
        _backlog.OnCaughtUp();
        progress.OnDelivered(this, revision);
    }

    /// <summary>Finds the watch's place in history, and tells the client that it is created.</summary>
    public async Task OpenAsync(KeyRange keys)
    {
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
        };

        // The header must not be older than this node's last answer. A watch from now catches up anyway, and must not wait twice.
        if (request.StartRevision != 0 && call.LagsBehindAnswers) await call.Store.GetRevisionAsync(call.Linearizable, _cancelled.Token).ConfigureAwait(false);
        _batches = call.Store.WatchAsync(keys, options, _cancelled.Token).GetAsyncEnumerator(CancellationToken.None);
        await _batches.MoveNextAsync().ConfigureAwait(false);
        long position = _batches.Current.Revision;

        // A watch from now delivers what follows the revision of this header.
        long revision = request.StartRevision == 0 ? Math.Min(position, call.Keys.Revision) : call.Keys.Revision;
        await output.SendAsync(new WatchResponse { Header = call.Header(revision), WatchId = id, Created = true }).ConfigureAwait(false);
        progress.Add(this, position);
    }

    /// <returns>What has ended the watch; null: the client has.</returns>
    public async Task<DEngineException?> DeliverAsync()
    {
        try
        {
            // A long history must not keep the stream's next request waiting.
            await Task.Yield();
            while (await _batches!.MoveNextAsync().ConfigureAwait(false))
            {
                WatchBatch batch = _batches.Current;
                if (batch.Events.Count > 0) _unsent.Enqueue(batch);
                else if (batch.Unread is not null) await SendUnreadAsync(_batches).ConfigureAwait(false);
                else if (request.ProgressNotify && !batch.More) await SendProgressAsync(batch.Revision).ConfigureAwait(false);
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
            // It has just ended by itself.
        }

        return Delivering;
    }

    public async ValueTask DisposeAsync()
    {
        if (_batches is not null) await _batches.DisposeAsync().ConfigureAwait(false);
        _cancelled.Dispose();
    }

    private static long BytesOf(ItemOutline item) => AnswerMemory.EntryBytes + item.Change.Entry.Key.Length + item.ValueBytes
        + (item.Change.Previous is { } previous ? AnswerMemory.EntryBytes + previous.Key.Length + item.PreviousBytes : 0);

    private static void Add(WatchResponse response, IReadOnlyList<KeyEvent> events)
    {
        for (int i = 0; i < events.Count; i++) response.Events.Add(ItemMessage.EventOf(events[i]));
    }

    /// <summary>Sends the revisions that a request for progress lets pass. They share one turn and one flush.</summary>
    private async Task SendReadAsync()
    {
        await progress.PassAsync(this, _unsent.Peek().Revision).ConfigureAwait(false);

        // A header has the revision of its response's last event, not the store's: some clients resume behind it.
        ResponseHeader header = call.Header(0);
        await output.TakeTurnAsync().ConfigureAwait(false);
        try
        {
            (long revisionMax, long storeRevision) = (progress.RevisionMax, call.Keys.Revision);
            do
            {
                (header.Revision, IReadOnlyList<KeyEvent> events) = _unsent.Dequeue();
                _backlog.OnSending(header.Revision, storeRevision);
                if (!_backlog.IsBehind && output.TryWriteShort(header, id, events)) continue;
                WatchResponse response = new() { Header = header, WatchId = id };
                Add(response, events);
                while (_backlog.IsBehind && HasUnsentThrough(revisionMax))
                {
                    (header.Revision, events) = _unsent.Dequeue();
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

        progress.OnDelivered(this, header.Revision);
    }

    private bool HasUnsentThrough(long revision) => _unsent.TryPeek(out WatchBatch? next) && next.Revision <= revision;

    /// <summary>Sends the revision that the current batch begins.</summary>
    private async Task SendUnreadAsync(IAsyncEnumerator<WatchBatch> batches)
    {
        long revision = batches.Current.Revision;

        // Before the turn, which the progress answer needs too.
        await progress.PassAsync(this, revision).ConfigureAwait(false);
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
        while (batches.Current.More && await batches.MoveNextAsync().ConfigureAwait(false)) events = events with { Count = events.Count + (batches.Current.Unread?.Count ?? 0) };
        using AnswerScope scope = new(call.Keys.Service, call.Node.Limits.Room);
        await WriteListAsync(revision, new EventList(scope, revision, events), events.Count).ConfigureAwait(false);
    }

    private async Task WriteListAsync(long revision, EventList list, long eventCount)
    {
        WatchResponse response;
        do
        {
            long count = request.Fragment ? list.Measure(BytesOf, bytesMax: FragmentBytesMax).Count : eventCount;
            LongAnswer lists = new(call.Node.Limits.Room);
            response = new WatchResponse { Header = call.Header(revision), WatchId = id };
            response.Fragment = lists.Add(response, WatchResponse.EventsFieldNumber, ItemMessage.Event, list, count).More;
            if (lists.ExceedsMessage)
                throw new InvalidRequestException(
                    $"The events of revision {revision} exceed 2 GiB. Enable the watch's fragment option, or disable prev_kv.", ErrorCodes.TooLarge);
            await output.WriteAsync(response, lists).ConfigureAwait(false);
        }
        while (response.Fragment);
    }

    /// <summary>The watch's position is an index of the log, and may lie above the store's last change.</summary>
    private async Task SendProgressAsync(long position)
    {
        long revision = Math.Min(position, call.Keys.Revision);
        if (BeginsAfter(revision)) return;
        await progress.PassAsync(this, revision).ConfigureAwait(false);
        await output.SendAsync(new WatchResponse { Header = call.Header(revision), WatchId = id }).ConfigureAwait(false);
    }
}
