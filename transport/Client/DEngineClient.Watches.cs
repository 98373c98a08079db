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
/// Watches. A watch is a series of streams, each over one connection. The next one opens when the reader has emptied the last, so a reader that stalls holds
/// one <see cref="WatchWindow"/> however often the connection changes.
/// </content>
public sealed partial class DEngineClient
{
    /// <summary>Before a watch that a node has ended is asked for again.</summary>
    private static readonly TimeSpan WatchRetryInterval = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan ProbeIntervalMax = TimeSpan.FromSeconds(3);

    private readonly Dictionary<ulong, WatchStream> _streams = [];
    private Task? _probing;

    private async IAsyncEnumerable<WatchBatch> FollowAsync(WatchRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        lock (_gate) ThrowIfOver();
        bool mayLoginAgain = _options.User is not null;
        for (var position = new WatchPosition(request); ;)
        {
            WatchStream stream = OpenStream(position.Next);
            try
            {
                // A cancellation frees the node's watch also while the reader is elsewhere.
                using CancellationTokenRegistration cancelling = cancellationToken.Register(() => CloseStream(stream));
                await foreach ((WatchBatch? batch, HistoryId history) in stream.Items.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false))
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    if (!position.Admits(history)) throw StoreErrors.HistoryChanged();
                    if (batch is null) continue;
                    stream.OnTaken(batch);
                    mayLoginAgain = _options.User is not null;
                    if (position.Advance(batch)) yield return batch;
                }
            }
            finally
            {
                CloseStream(stream);
            }

            cancellationToken.ThrowIfCancellationRequested();
            if (mayLoginAgain && LacksLogin(stream.Error) && TryLoginAgain())
            {
                mayLoginAgain = false;
                continue;
            }

            // After a failover the watches of a whole node arrive at the others, and one that has begun waits for a place.
            if (stream.Error is { } error && !(error is OverloadedException && position.HasBegun)) throw error;

            // It waits as well for a login that has met a limit, and has to repeat that.
            if (stream.Error is OverloadedException) mayLoginAgain = _options.User is not null;
            if (stream.WasRefused) await Task.Delay(WatchRetryInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private WatchStream OpenStream(WatchRequest request)
    {
        ReadOnlyMemory<byte> bytes = StoreCodec.Encode(request);
        lock (_gate)
        {
            if (_isDisposed) throw Disposed();
            ThrowIfOver();
            var stream = new WatchStream(++_nextId, bytes);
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

    /// <summary>Under the gate. The router has taken this connection: the streams that wait for one begin.</summary>
    private void SendStreams(NativeConnection connection)
    {
        foreach (WatchStream stream in _streams.Values)
        {
            if (stream.Connection is null) stream.SendOver(connection);
        }
    }

    /// <summary>Under the gate. The connection is over: its watches go on over the next.</summary>
    private void EndStreams(NativeConnection? connection)
    {
        foreach (WatchStream stream in _streams.Values)
        {
            if (connection is not null && stream.Connection == connection) stream.End();
        }
    }

    /// <summary>Under the gate.</summary>
    private void FailStreams(Func<DEngineException> error)
    {
        foreach (WatchStream stream in _streams.Values) stream.End(error());
        _streams.Clear();
    }

    /// <summary>
    /// An idle watch looks like a dead connection. So a client with watches reads nothing now and then, and the router leaves a node that does not answer that
    /// read or finds no leader for it.
    /// </summary>
    private async Task ProbeAsync()
    {
        TimeSpan silence = Timeouts.Finite(_options.SilenceTimeout);
        ReadOnlyMemory<byte> nothing = StoreCodec.Encode(new StoreQuery.Ranges([]));
        while (!_disposing.IsCancellationRequested)
        {
            await Task.Delay(silence < ProbeIntervalMax ? silence : ProbeIntervalMax, _disposing.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_gate)
            {
                if (_streams.Count == 0) continue;
            }

            Task probe = ReadUntracedAsync(new RemoteRead { Query = nothing, Consistency = ReadConsistency.Lease }, 2 * silence, CancellationToken.None).AsTask();
            await probe.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>One watch at one node, or waiting for a connection.</summary>
    private sealed class WatchStream(ulong id, ReadOnlyMemory<byte> request)
    {
        private int _takenWeight;
        private bool _isOver;

        public ulong Id => id;

        public RequestSummary Summary => new("watch", StoreCodec.TryReadWatch(request)!.Keys);

        /// <summary>A batch, or the node's history. The node's window bounds it.</summary>
        public Channel<(WatchBatch? Batch, HistoryId History)> Items { get; } = Channel.CreateUnbounded<(WatchBatch?, HistoryId)>();

        public NativeConnection? Connection { get; private set; }

        /// <summary>What ends the watch after the items; null: it goes on with another stream.</summary>
        public DEngineException? Error { get; private set; }

        public bool WasRefused { get; private set; }

        /// <summary>Under the gate.</summary>
        public void SendOver(NativeConnection connection)
        {
            if (_isOver) return;
            if (connection.RefusalOf(request.Length) is { } refusal)
            {
                End(refusal);
                return;
            }

            // Before it is sent: the reader gives credit without the gate.
            Connection = connection;
            if (!connection.TrySend(new ClientWatch(id), request.Span)) End(wasRefused: true);
        }

        /// <summary>Under the gate. The first end counts.</summary>
        public void End(DEngineException? error = null, bool wasRefused = false)
        {
            if (_isOver) return;
            (_isOver, Error, WasRefused) = (true, error, wasRefused);
            Items.Writer.Complete();
        }

        /// <summary>The reader. Credit goes back at half a window, so the node never waits for a reader that keeps up.</summary>
        public void OnTaken(WatchBatch batch)
        {
            _takenWeight += WatchWindow.WeightOf(batch);
            if (_takenWeight < WatchWindow.Weight / 2) return;
            Connection?.Send(new ClientWatchCredit(id, _takenWeight));
            _takenWeight = 0;
        }
    }

    /// <content>What nodes send of watches. A stream that has ended takes nothing more.</content>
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
                WatchEnd.Again or WatchEnd.Elsewhere => null,
                WatchEnd.Compacted => new RevisionCompactedException(message.CompactRevision),
                WatchEnd.Overloaded => new OverloadedException(Encoding.UTF8.GetString(text)),
                WatchEnd.UpgradeRequired => StoreErrors.UpgradeRequired(),
                WatchEnd.HistoryChanged => StoreErrors.HistoryChanged(),
                WatchEnd.Unauthenticated => client.ErrorOf(AccessVerdict.Unauthenticated, stream.Summary),
                WatchEnd.PermissionDenied => client.ErrorOf(AccessVerdict.Denied, stream.Summary),
                WatchEnd.TooLarge => BeyondLimits(),
                WatchEnd.Invalid => new InvalidRequestException(Encoding.UTF8.GetString(text)),
                _ => throw new InvariantViolationException($"unknown end of a watch {message.Reason}"),
            };
            lock (client._gate)
            {
                if (!client._streams.Remove(message.Id)) return;
                stream.End(error, wasRefused: true);
                if (message.Reason == WatchEnd.Elsewhere) client._router.OnUnfit(Id, client._clock.Now);
            }
        }

        private WatchStream? StreamOf(ulong watch)
        {
            lock (client._gate) return client._streams.GetValueOrDefault(watch);
        }
    }
}
