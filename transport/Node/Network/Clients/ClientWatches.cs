using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using System.Text;
using DEngine.Network.Limits;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Threads;

namespace DEngine.Network.Clients;

/// <summary>
/// The watches of one native connection. Each has a task that queues its batches for the writing task. A batch's weight is its approximate size,
/// and the client returns that weight as flow-control credit. A watch reads no further batch from the store while too much credit is outstanding or
/// the queue is long, so the events that a slow reader has not received stay in the history.
/// </summary>
/// <param name="history">Returns the node's current lineage.</param>
/// <param name="frameBytesMax">The size of the largest frame that the client accepts.</param>
/// <param name="wake">Wakes the writing task.</param>
/// <param name="close">Closes the connection.</param>
/// <param name="onUnreadable">Receives the reason why a value cannot be read from the store.</param>
internal sealed class ClientWatches(Func<HistoryId> history, int frameBytesMax, Action wake, Action close, Action<IOException>? onUnreadable)
{
    /// <summary>While the queue's total weight exceeds this, each watch may have at most one batch in it.</summary>
    private const int QueuedWeightMax = 256 << 10;

    /// <summary>The number of bytes after which <see cref="Gather"/> returns, so that other responses get their turn.</summary>
    private const int TurnBytes = 16 << 10;

    private readonly ConcurrentDictionary<ulong, Watch> _watches = new();
    private readonly ConcurrentQueue<Output> _queue = new();
    private long _queuedWeight;
    private HistoryId _reportedHistory = history();
    private volatile ExceptionDispatchInfo? _failure;

    /// <summary>
    /// Writes one batch as a frame, or returns the reason why it cannot. It throws if the events that the batch has left unread have been compacted.
    /// </summary>
    public delegate ReadStatus BatchWriter(FrameBuffer frames, ulong id, WatchBatch batch);

    /// <summary>Whether <see cref="Gather"/> would add anything. Only the writing task uses it.</summary>
    public bool HasOutput => !_queue.IsEmpty || history() != _reportedHistory;

    /// <summary>Whether any watch is open. Thread-safe.</summary>
    public bool HasOpen => !_watches.IsEmpty;

    /// <summary>Whether the frame of a batch needs memory beyond the connection's own.</summary>
    public static bool IsLong(WatchBatch batch, long weight) => batch.Unread is not null || weight > ByteBudget.FreeBytes;

    /// <summary>
    /// Starts a watch, whose first message counts as the response to the request. Returns false if the ID is in use. Only the reading task calls it.
    /// </summary>
    public bool TryBegin(ulong id, WatchHandle handle, Func<CancellationToken, IAsyncEnumerable<WatchBatch>> batches)
    {
        var watch = new Watch(id) { Handle = handle };
        if (!_watches.TryAdd(id, watch)) return false;
        Enqueue(new Output(watch));
        watch.Running = Task.Run(() => RunAsync(watch, batches));
        return true;
    }

    /// <summary>Responds to a request for a watch that is rejected. Only the reading task calls it.</summary>
    public void Reject(ulong id, WatchEnd reason)
    {
        var watch = new Watch(id);
        Enqueue(new Output(watch));
        Enqueue(new Output(watch, End: new Ending(reason)));
    }

    /// <summary>
    /// Applies flow-control credit from the client. Credit that is given in advance widens the window, which costs this node no memory, because its queue has
    /// its own limit. Only the reading task calls it.
    /// </summary>
    public void Credit(ulong id, int weight)
    {
        if (!_watches.TryGetValue(id, out Watch? watch)) return;
        if (weight == WatchWindow.ProgressRequest)
        {
            watch.Handle?.RequestProgress?.Invoke();
            return;
        }

        Interlocked.Add(ref watch.SentWeight, -Math.Min(weight, Interlocked.Read(ref watch.SentWeight) + WatchWindow.WeightMax - WatchWindow.Weight));
        watch.Signal.Set();
    }

    /// <summary>Stops a watch. Only the reading task calls it.</summary>
    public void Cancel(ulong id) => _watches.GetValueOrDefault(id)?.Stop();

    /// <summary>Stops all watches, and rethrows any unexpected exception with which one of them has failed.</summary>
    public async Task CloseAsync()
    {
        Watch[] open = [.. _watches.Values];
        foreach (Watch watch in open) watch.Stop();
        await Task.WhenAll(open.Select(static watch => watch.Running)).ConfigureAwait(false);
        _failure?.Throw();
    }

    /// <summary>Writes the next items in the queue as frames. Only the writing task calls it.</summary>
    /// <returns>The number of requests to which these frames respond.</returns>
    public int Gather(FrameBuffer frames, BatchWriter write)
    {
        if (history() is var now && now != _reportedHistory)
        {
            _reportedHistory = now;
            foreach (ulong id in _watches.Keys) MessageEncoder.Write(frames, new ClientWatchHistory(id, now));
        }

        int responseCount = 0;
        for (int before = frames.Length; frames.Length - before < TurnBytes && _queue.TryDequeue(out Output next);)
        {
            if (next.Batch is not null)
            {
                WriteBatch(frames, next.Watch, next.Batch, next.Weight, write);

                // Stop here, because this batch's frame may be sent after everything that has been gathered.
                if (IsLong(next.Batch, next.Weight)) break;
            }
            else if (next.End is not null)
            {
                WriteEnd(frames, next.Watch, next.End);
            }
            else
            {
                MessageEncoder.Write(frames, new ClientWatchHistory(next.Watch.Id, _reportedHistory));
                responseCount++;
            }
        }

        return responseCount;
    }

    private static Ending EndingOf(Exception error) => error switch
    {
        RevisionCompactedException compacted => new(WatchEnd.Compacted, CompactRevision: compacted.CompactRevision),
        UnauthenticatedException => new(WatchEnd.Unauthenticated),
        PermissionDeniedException => new(WatchEnd.PermissionDenied),
        OverloadedException => new(WatchEnd.Overloaded, error.Message),
        InvalidRequestException { Code: ErrorCodes.UpgradeRequired } => new(WatchEnd.UpgradeRequired),
        InvalidRequestException { Code: ErrorCodes.HistoryChanged } => new(WatchEnd.HistoryChanged),
        InvalidRequestException { Code: ErrorCodes.TooLarge } => new(WatchEnd.TooLarge),
        InvalidRequestException => new(WatchEnd.Invalid, error.Message),
        _ => new(WatchEnd.Elsewhere),
    };

    private void WriteBatch(FrameBuffer frames, Watch watch, WatchBatch batch, int weight, BatchWriter write)
    {
        try
        {
            if (!watch.IsStopped && write(frames, watch.Id, batch) is not ReadStatus.Ready and var status)
                WriteEnd(frames, watch, new Ending(status == ReadStatus.TooLarge ? WatchEnd.TooLarge : WatchEnd.Again));
        }
        catch (Exception error) when (error is DEngineException or IOException)
        {
            if (error is IOException unreadable) onUnreadable?.Invoke(unreadable);
            WriteEnd(frames, watch, EndingOf(error));
        }

        Interlocked.Add(ref watch.SentWeight, weight);
        Interlocked.Add(ref watch.QueuedWeight, -weight);
        Interlocked.Add(ref _queuedWeight, -weight);
        watch.Signal.Set();
    }

    private void WriteEnd(FrameBuffer frames, Watch watch, Ending end)
    {
        if (watch.IsStopped) return;
        watch.Stop();
        ReadOnlySpan<byte> text = Encoding.UTF8.GetBytes(end.Text);
        text = text[..Math.Min(text.Length, FrameFormat.PayloadBytesMax(frameBytesMax))];
        MessageEncoder.Write(frames, new ClientWatchEnd(watch.Id, end.Reason, end.CompactRevision), new(text));
    }

    private void Enqueue(Output output)
    {
        Interlocked.Add(ref output.Watch.QueuedWeight, output.Weight);
        Interlocked.Add(ref _queuedWeight, output.Weight);
        _queue.Enqueue(output);
        wake();
    }

    private bool MustWait(Watch watch)
    {
        long queued = Interlocked.Read(ref watch.QueuedWeight);
        return queued + Interlocked.Read(ref watch.SentWeight) >= WatchWindow.Weight || (queued > 0 && Interlocked.Read(ref _queuedWeight) > QueuedWeightMax);
    }

    [SuppressMessage("Design", "CA1031", Justification = "An unexpected exception closes the connection, whose task rethrows it.")]
    private async Task RunAsync(Watch watch, Func<CancellationToken, IAsyncEnumerable<WatchBatch>> batches)
    {
        try
        {
            await foreach (WatchBatch batch in batches(watch.Stopping.Token).ConfigureAwait(false))
            {
                Enqueue(new Output(watch, batch, WatchWindow.WeightOf(batch)));
                while (!watch.IsStopped && MustWait(watch)) await watch.Signal.WaitAsync().ConfigureAwait(false);
                if (watch.IsStopped) return;
            }

            Enqueue(new Output(watch, End: new Ending(WatchEnd.Elsewhere)));
        }
        catch (Exception error) when (error is DEngineException or IOException or ObjectDisposedException or OperationCanceledException)
        {
            if (error is IOException unreadable) onUnreadable?.Invoke(unreadable);
            if (!watch.IsStopped) Enqueue(new Output(watch, End: EndingOf(error)));
        }
        catch (Exception error)
        {
            _failure = ExceptionDispatchInfo.Capture(error);
            close();
        }
        finally
        {
            _watches.TryRemove(watch.Id, out _);
        }
    }

    /// <summary>An item in the queue: a batch, the end of a watch or, if it has neither, the start of a watch.</summary>
    private readonly record struct Output(Watch Watch, WatchBatch? Batch = null, int Weight = 0, Ending? End = null);

    private sealed record Ending(WatchEnd Reason, string Text = "", long CompactRevision = 0);

    private sealed class Watch(ulong id)
    {
        /// <summary>The total weight of the watch's batches in the queue.</summary>
        public long QueuedWeight;

        /// <summary>
        /// The total weight of the watch's batches that have left the queue, and are waiting for credit. It is negative if the client has given credit in
        /// advance.
        /// </summary>
        public long SentWeight;

        public ulong Id => id;

        public WatchHandle? Handle { get; init; }

        public Task Running { get; set; } = Task.CompletedTask;

        public AsyncSignal<RealThreads> Signal { get; } = new();

        /// <summary>Stops the watch. The source has no timer, so it need not be disposed of.</summary>
        public CancellationTokenSource Stopping { get; } = new();

        public bool IsStopped => Stopping.IsCancellationRequested;

        public void Stop()
        {
            _ = Stopping.CancelAsync();
            Signal.Set();
        }
    }
}
