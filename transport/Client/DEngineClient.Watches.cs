using System.Runtime.CompilerServices;
using System.Text;
using System.Threading.Channels;
using DEngine.Connection;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <content>
/// Watches. A watch is a series of streams, each over one connection. The next stream opens only when the reader has drained the previous one,
/// so a stalled reader holds at most one flow-control window of batches (see <see cref="WatchWindow"/>), however often the connection changes.
/// </content>
public sealed partial class DEngineClient
{
    /// <summary>The delay before a watch that a node has ended is requested again.</summary>
    private static readonly TimeSpan WatchRetryInterval = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan ProbeIntervalMax = TimeSpan.FromSeconds(3);

    /// <summary>How long a watch may go unserved before it reports an error. A failover takes less time.</summary>
    private static readonly TimeSpan WatchOutageTimeout = TimeSpan.FromSeconds(5);

    private readonly Dictionary<ulong, WatchStream> _streams = [];
    private readonly WatchMoves _watchMoves = new();
    private readonly WatchCredit.Pool _watchWindows = new();
    private Task? _probing;

    private async IAsyncEnumerable<WatchBatch> FollowAsync(WatchRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        lock (_gate)
        {
            ThrowIfUnusable();
            request.Options.Handle?.OnBegin(_history, HistoryOfConnectedNode);
        }

        bool mayLoginAgain = _options.User is not null;
        TimeSpan? endsWhenStaleFrom = request.Options.EndWhenStale ? _clock.Now : null, rejectedSince = null;
        for (var position = new WatchPosition(request); ;)
        {
            TimeSpan openedAt = _clock.Now;
            var credit = new WatchCredit(_watchWindows);
            WatchStream stream = OpenStream(position.Next, endsWhenStaleFrom, request.Options.FromRevision > 0 && !position.HasBegun ? credit : null);
            request.Options.Handle?.RequestProgress = stream.RequestProgress;
            try
            {
                // Cancellation also frees the watch on the node while the reader is not waiting for the next batch.
                using CancellationTokenRegistration cancelling = cancellationToken.Register(() => CloseStream(stream));
                await foreach ((WatchBatch? batch, HistoryId history) in stream.Items.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false))
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    if (!position.Admits(history)) throw StoreErrors.HistoryChanged();
                    if (batch is null) continue;
                    if (credit.OnTaken(WatchWindow.WeightOf(batch), _clock.Now) is > 0 and var weight) stream.GiveCredit(weight);
                    mayLoginAgain = _options.User is not null;
                    if (batch.Events.Count > 0) rejectedSince = null;
                    if (position.Advance(batch)) yield return batch;
                }
            }
            finally
            {
                CloseStream(stream);
                credit.End();
            }

            cancellationToken.ThrowIfCancellationRequested();
            if (mayLoginAgain && LacksAuthentication(stream.Error) && TryLoginAgain())
            {
                mayLoginAgain = false;
                continue;
            }

            if (stream.Error is { } error and not OverloadedException) throw error;
            if (_clock.Now - openedAt >= WatchOutageTimeout) rejectedSince = null;
            if (!stream.WasRejected) continue;

            // A new watch fails as soon as no node is left to try. An established watch keeps retrying for a while, because after a failover all watches arrive
            // at the same time.
            if (stream.Error is not null && !position.HasBegun && !stream.GoesToAnotherNode) throw stream.Error;
            rejectedSince ??= _clock.Now;
            if (_clock.Now - rejectedSince >= WatchOutageTimeout && (stream.FoundNoCapacity || request.Options.EndWhenStale))
                throw stream.Error ?? new NotReadyException(StaleWatchText("no node has been able to serve it"));

            // An authentication attempt that hit a limit has to be retried.
            if (stream.Error is OverloadedException) mayLoginAgain = _options.User is not null;
            await Task.Delay(WatchRetryInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private HistoryId HistoryOfConnectedNode()
    {
        lock (_gate) return _router.Connection == 0 ? HistoryId.None : _history;
    }

    private string StaleWatchText(string cause)
    {
        lock (_gate)
            return $"The watch may be missing changes: {cause} for {WatchOutageTimeout.TotalSeconds} s. "
                + $"Check the cluster with 'dengine cluster', and watch again. {EndpointOutcomes}.";
    }

    private WatchStream OpenStream(WatchRequest request, TimeSpan? endsWhenStaleFrom, WatchCredit? historyCredit)
    {
        ReadOnlyMemory<byte> bytes = StoreCodec.Encode(request);
        lock (_gate)
        {
            if (_isDisposed) throw Disposed();
            ThrowIfUnusable();
            var stream = new WatchStream(++_nextId, bytes) { EndsWhenStaleFrom = endsWhenStaleFrom, InitialCredit = historyCredit?.OpenForHistory() ?? 0 };
            _streams.Add(stream.Id, stream);
            _probing ??= VitalTask.RunAsync(ProbeAsync, Fail);
            if (_wires.GetValueOrDefault(_router.Connection)?.Connection is { } connection) stream.SendOver(connection);
            return stream;
        }
    }

    private void CloseStream(WatchStream stream)
    {
        lock (_gate)
        {
            if (!_streams.Remove(stream.Id)) return;
            stream.Connection?.Send(new ClientWatchCancel(stream.Id));
            stream.End();
        }
    }

    /// <summary>Starts the streams that are waiting for a connection, now that the router has selected this one. The caller must hold the lock.</summary>
    private void SendStreams(NativeConnection connection)
    {
        foreach (WatchStream stream in _streams.Values)
        {
            if (stream.Connection is null) stream.SendOver(connection);
        }
    }

    /// <summary>Ends the streams of a closed connection. Their watches continue over the next connection. The caller must hold the lock.</summary>
    private void EndStreams(NativeConnection? connection)
    {
        foreach (WatchStream stream in _streams.Values)
        {
            if (connection is not null && stream.Connection == connection) stream.End();
        }
    }

    /// <summary>Ends all streams with an error. The caller must hold the lock.</summary>
    private void FailStreams(Func<DEngineException> error)
    {
        foreach (WatchStream stream in _streams.Values) stream.End(error());
        _streams.Clear();
    }

    /// <summary>
    /// Periodically sends an empty read while the client has watches, because an idle watch looks like a dead connection. The router leaves a node that does
    /// not respond to that read or finds no leader for it. While no node responds, the watches are stale.
    /// </summary>
    private async Task ProbeAsync()
    {
        TimeSpan silence = Timeouts.Finite(_options.SilenceTimeout);
        ReadOnlyMemory<byte> nothing = StoreCodec.Encode(new StoreQuery.Ranges([]));
        (Task<bool> probe, TimeSpan silentSince) = (Task.FromResult(true), _clock.Now);
        while (!_disposing.IsCancellationRequested)
        {
            await Task.Delay(silence < ProbeIntervalMax ? silence : ProbeIntervalMax, _disposing.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            bool isOver = probe.IsCompleted;
            if (isOver && await probe.ConfigureAwait(false)) silentSince = _clock.Now;
            lock (_gate)
            {
                if (_streams.Count == 0)
                {
                    silentSince = _clock.Now;
                    continue;
                }

                EndStaleStreams(silentSince);
            }

            if (isOver) probe = ReceivesResponseAsync();
        }

        async Task<bool> ReceivesResponseAsync()
        {
            var read = new RemoteRead { Query = nothing, Consistency = ReadConsistency.Lease };
            Task reading = ReadUntracedAsync(read, (2 * silence) + WatchOutageTimeout, CancellationToken.None).AsTask();
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return reading.IsCompletedSuccessfully;
        }
    }

    /// <summary>
    /// Ends the stale streams of watches that asked to end when stale. A watch that started during the outage is timed from its own start. The caller must hold
    /// the lock.
    /// </summary>
    private void EndStaleStreams(TimeSpan silentSince)
    {
        TimeSpan limit = _clock.Now - WatchOutageTimeout;
        if (silentSince > limit) return;
        foreach (WatchStream stream in _streams.Values)
        {
            if (stream.EndsWhenStaleFrom <= limit) stream.End(new NoLeaderException(StaleWatchText("no leader has responded to this client")));
        }
    }

    /// <summary>A watch's stream on one node, or a stream that is still waiting for a connection.</summary>
    private sealed class WatchStream(ulong id, ReadOnlyMemory<byte> request)
    {
        private bool _isOver;

        public ulong Id => id;

        public RequestSummary Summary => new("watch", StoreCodec.TryReadWatch(request)!.Keys);

        /// <summary>The received items, each of which is a batch or the node's lineage. The node's flow-control window bounds the channel.</summary>
        public Channel<(WatchBatch? Batch, HistoryId History)> Items { get; } = Channel.CreateUnbounded<(WatchBatch?, HistoryId)>();

        public NativeConnection? Connection { get; private set; }

        /// <summary>The error that ends the watch after the remaining items, or null if the watch continues with another stream.</summary>
        public DEngineException? Error { get; private set; }

        public bool WasRejected { get; private set; }

        /// <summary>Whether the node had no free watch slot or no memory for the watch. It is set before the stream ends.</summary>
        public bool FoundNoCapacity { get; set; }

        /// <summary>Whether the client has left the node that had no capacity. It is set before the stream ends.</summary>
        public bool GoesToAnotherNode { get; set; }

        /// <summary>When the watch started, if it has <see cref="KeyWatchOptions.EndWhenStale"/>.</summary>
        public TimeSpan? EndsWhenStaleFrom { get; init; }

        /// <summary>The flow-control credit that follows the request.</summary>
        public int InitialCredit { get; init; }

        /// <summary>Sends the watch request over the connection. The caller must hold the lock.</summary>
        public void SendOver(NativeConnection connection)
        {
            if (_isOver) return;
            if (connection.CheckRequest(request.Length) is { } rejection)
            {
                End(rejection);
                return;
            }

            // Set this before sending, because the reader grants credit without holding the lock.
            Connection = connection;
            if (!connection.TrySend(new ClientWatch(id), request.Span)) End(wasRejected: true);
            else if (InitialCredit > 0) GiveCredit(InitialCredit);
        }

        /// <summary>Ends the stream. Only the first call has an effect. The caller must hold the lock.</summary>
        public void End(DEngineException? error = null, bool wasRejected = false)
        {
            if (_isOver) return;
            (_isOver, Error, WasRejected) = (true, error, wasRejected);
            Items.Writer.Complete();
        }

        /// <inheritdoc cref="WatchHandle.RequestProgress"/>
        public void RequestProgress() => Connection?.Send(new ClientWatchCredit(id, WatchWindow.ProgressRequest));

        /// <summary>Grants the node more flow-control credit.</summary>
        public void GiveCredit(int weight) => Connection?.Send(new ClientWatchCredit(id, weight));
    }

    /// <content>Handles the watch messages from a node. Messages for a stream that has ended are ignored.</content>
    private sealed partial class Wire : IStoreResponseHandler
    {
        public void OnWatchHistory(in ClientWatchHistory message) => StreamOf(message.Id)?.Items.Writer.TryWrite((null, message.History));

        public bool OnWatchBatch(in ClientWatchBatch message, ReadOnlySpan<byte> batch)
        {
            if (StoreCodec.TryReadBatch(batch.ToArray()) is not { } read) return false;
            StreamOf(message.Id)?.Items.Writer.TryWrite((read, HistoryId.None));
            return true;
        }

        public void OnWatchEnd(in ClientWatchEnd message, ReadOnlySpan<byte> text)
        {
            if (StreamOf(message.Id) is not { } stream) return;
            DEngineException? error = message.Reason switch
            {
                WatchEnd.Elsewhere => null,
                WatchEnd.Again => new OverloadedException(
                    "The node has no memory for the watch's next events. Restart the watch from the last revision that you received, "
                    + "or give the node more memory."),
                WatchEnd.Compacted => new RevisionCompactedException(message.CompactRevision),
                WatchEnd.Overloaded => new OverloadedException(Encoding.UTF8.GetString(text)),
                WatchEnd.UpgradeRequired => StoreErrors.UpgradeRequired(),
                WatchEnd.HistoryChanged => StoreErrors.HistoryChanged(),
                WatchEnd.Unauthenticated => client.ErrorOf(AccessCheckResult.Unauthenticated, stream.Summary),
                WatchEnd.PermissionDenied => client.ErrorOf(AccessCheckResult.Denied, stream.Summary),
                WatchEnd.TooLarge => BeyondLimits(),
                WatchEnd.Invalid => new InvalidRequestException(Encoding.UTF8.GetString(text)),
                _ => throw new InvariantViolationException($"unknown reason for ending a watch {message.Reason}"),
            };
            lock (client._gate)
            {
                if (!client._streams.Remove(message.Id)) return;
                stream.FoundNoCapacity = message.Reason is WatchEnd.Overloaded or WatchEnd.Again;
                stream.GoesToAnotherNode = stream.FoundNoCapacity
                    && (!client._router.Uses(Id) || client._watchMoves.OnRejected(client._endpoints.Count, client._clock.Now));
                stream.End(error, wasRejected: true);
                if (message.Reason == WatchEnd.Elsewhere || stream.GoesToAnotherNode) client._router.OnWatchEndedByNode(Id, client._clock.Now);
            }
        }

        private WatchStream? StreamOf(ulong watch)
        {
            lock (client._gate) return client._streams.GetValueOrDefault(watch);
        }
    }
}
