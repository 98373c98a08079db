using DEngine.Connection;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine;

/// <content>
/// Provides sockets and timers for the router, which does no I/O itself but decides which node to use and when to retry a request.
/// </content>
public sealed partial class DEngineClient
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(10);

    private readonly Dictionary<long, Wire> _wires = [];

    /// <summary>The outcome of the last connection to each address, for messages.</summary>
    private readonly Dictionary<string, string> _lastOutcomes = [];

    /// <summary>When a node last reported that it has no leader.</summary>
    private TimeSpan? _leaderlessAt;

    /// <summary>
    /// The lineage of the node that the client is using, or used last. A lineage identifies a cluster's history, and changes after a restore or an
    /// accepted loss.
    /// </summary>
    private HistoryId _history;

    private bool _isTickDue;

    /// <summary>Acquires the lock for one step of the router. The step's results are delivered after the lock has been released.</summary>
    private Step Enter()
    {
        bool isNested = _gate.IsHeldByCurrentThread;
        _gate.Enter();
        return new Step(this, isNested);
    }

    /// <summary>Releases the lock and delivers the step's results. It schedules another tick while the router has requests or a deadline.</summary>
    private void Leave(bool isNested)
    {
        IDeferredCompletion? due = isNested ? null : _due.Take();
        if (!_isTickDue && _failure is null && (_router.Count > 0 || _router.NextDeadline is not null))
            _isTickDue = _ticker.Change(TickInterval, Timeout.InfiniteTimeSpan);
        _gate.Exit();
        DeferredCompletions.Deliver(due);
    }

    private void Tick()
    {
        try
        {
            using (Enter())
            {
                if (_failure is null) _router.Tick(_clock.Now);
                _isTickDue = false;
            }
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            Fail(failure);
        }
    }

    /// <summary>Handles an internal failure. Deadlines are no longer monitored, so every pending request fails now, and no new request is accepted.</summary>
    internal void Fail(Exception failure)
    {
        using (Enter())
        {
            _failure = failure;
            foreach (IRemoteWrite write in _writes.Values)
                write.End(default, new UnknownOutcomeException(
                    "The outcome of the write is unknown: the client failed. The write may have been applied, or may still be.", failure));
            FailReads(() => Failed(failure));
            _writes.Clear();
            FailStreams(() => Failed(failure));
        }
    }

    /// <summary>Runs one connection from the dial until it ends. However it ends, the router is notified exactly once.</summary>
    private async Call<bool> RunWireAsync(Wire wire, MemberEndpoint endpoint)
    {
        try
        {
            NodeAddress address = Parse(endpoint.Address);
            NativeConnection connection =
                await NativeConnection.ConnectAsync(address.Host, address.Port, _options.ClusterId ?? "", wire, _transport, _disposing.Token);
            try
            {
                if (!endpoint.Directory.IsNone && endpoint.Directory != connection.Directory)
                    throw new IOException("a different node responded at this address: its data directory is not that of the expected cluster member");
                using (Enter()) OnHandshakeCompleted(wire, connection, endpoint.Address);
                await wire.Closed.Call;
            }
            finally
            {
                await connection.CloseAsync(isOrderly: _isDisposed);
            }
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // The address did not respond, is not a node, or rejected this client. Treat the connection as closed.
            using (Enter())
            {
                _lastOutcomes[endpoint.Address] = TcpSockets.ReasonOf(error);
                _changes?.Notify(ConnectionChangeKind.Unreachable, endpoint.Address, _lastOutcomes[endpoint.Address]);
                OnDialFailed(endpoint.Address, error);
            }
        }

        using (Enter())
        {
            _wires.Remove(wire.Id);
            if (wire.WasUsed)
                _changes?.Notify(ConnectionChangeKind.Disconnected, endpoint.Address, wire.EndReason ?? "the node is unresponsive or has no leader");
            _router.OnClosed(wire.Id, _clock.Now);
            EndStreams(wire.Connection);
        }

        wire.Ended.Complete(true);
        return true;
    }

    /// <summary>Sets up a connection whose handshake has completed. The caller must hold the lock.</summary>
    private void OnHandshakeCompleted(Wire wire, NativeConnection connection, string address)
    {
        wire.Connection = connection;
        OnDialSucceeded();

        // Send this before any request, so that the member list arrives after the handshake has been checked, and before the response to any read.
        connection.WatchMembers();
        if (_options.User is not null) wire.LogIn();
        bool isOwn = _router.OnGreeted(wire.Id, connection.Node, connection.Directory,
            connection.History, _clock.Now, FrameFormat.PayloadBytesMax(connection.FrameBytesMax));
        _lastOutcomes[address] = isOwn
            ? $"node {connection.Node.Value} accepted the connection"
            : $"node {connection.Node.Value} does not belong to the cluster that this client was using, and may have lost its data directory";
        if (!isOwn) _changes?.Notify(ConnectionChangeKind.Unreachable, address, _lastOutcomes[address]);
        if (!_router.Uses(wire.Id)) return;
        (_history, wire.WasUsed) = (connection.History, true);
        _changes?.Notify(ConnectionChangeKind.Connected, address, _lastOutcomes[address]);
        SendStreams(connection);
    }

    private void OnReadResponse(long connection, ulong id, ReadStatus status, Func<RemoteRead, ScanPage> page)
    {
        lock (_gate)
        {
            if (status is ReadStatus.NoLeader or ReadStatus.Stopping) _leaderlessAt = _clock.Now;
            bool isTaken = _router.OnReadResult(connection, id, status, _clock.Now);
            if (isTaken && _reads.TryGetValue(id, out ReadAttempt? read)) read.End(error: null, page(read.Read));
        }
    }

    private readonly ref struct Step(DEngineClient client, bool isNested)
    {
        public void Dispose() => client.Leave(isNested);
    }

    /// <summary>An action that the router has requested, deferred because the router cannot be called back in the middle of its step.</summary>
    private sealed class DeferredAction(Action action) : IDeferredCompletion
    {
        public IDeferredCompletion? Next { get; set; }

        public void Deliver() => action();
    }

    /// <summary>A connection or a connection attempt, with its ID.</summary>
    private sealed partial class Wire(DEngineClient client, long id, string address) : INativeReceiver
    {
        public long Id { get; } = id;

        /// <summary>
        /// Completes when the connection has closed or should close. A connection that is still being dialed closes as soon as it is established.
        /// </summary>
        public CallSource<bool> Closed { get; } = new();

        /// <summary>Completes when the socket is closed and the router has been notified.</summary>
        public CallSource<bool> Ended { get; } = new();

        public NativeConnection? Connection { get; set; }

        /// <summary>Whether the router has selected this connection for requests.</summary>
        public bool WasUsed { get; set; }

        /// <summary>The reason why the connection ended, or null if the client closed it.</summary>
        public string? EndReason { get; private set; }

        public void OnReceived() => client.Enter().Dispose();

        public void OnResult(in ClientResult result, ReadOnlySpan<byte> reply)
        {
            lock (client._gate)
            {
                if (result.Id != LoginId && result.Status is CommandStatus.NoLeader or CommandStatus.Unknown) client._leaderlessAt = client._clock.Now;
                if (result.Id == LoginId) OnLoginResult(result.Status, reply);
                else client._router.OnResult(Id, result.Id, result.Status, result.Leader, reply, client._clock.Now);
            }
        }

        /// <summary>Handles a lineage message. Without a watch ID, the message gives the node's lineage.</summary>
        void IStoreResponseHandler.OnWatchHistory(in ClientWatchHistory message)
        {
            if (message.Id != 0)
            {
                OnWatchHistory(message);
                return;
            }

            lock (client._gate)
            {
                if (client._router.Uses(Id)) client._history = message.History;
            }
        }

        public void OnGetResult(in ClientGetResult result, ReadOnlySpan<byte> value)
        {
            bool found = result.Found;
            long revision = result.Revision;
            byte[] bytes = value.ToArray();
            client.OnReadResponse(
                Id, result.Id, result.Status, read => new ScanPage(found ? [new KeyValueEntry(read.Key, bytes, revision)] : [], revision, false));
        }

        public void OnScanResult(in ClientScanResult result, ScanRecords records)
        {
            var entries = new List<KeyValueEntry>(result.Count);
            foreach (ScanRecord record in records) entries.Add(new KeyValueEntry(record.Key.ToArray(), record.Value.ToArray(), record.Revision));
            var page = new ScanPage(entries, result.Revision, result.More);
            client.OnReadResponse(Id, result.Id, result.Status, _ => page);
        }

        public void OnMembers(in ClientMembers members)
        {
            lock (client._gate)
            {
                if (!client._router.Uses(Id)) return;
                if (client._options.DiscoversMembers) client._endpoints.Learn(members.Members, client._router);
                if (!client._router.OnMembers(Id, members.Members, client._clock.Now)) client._lastOutcomes[address] = "the node is not a member";
            }
        }

        public void OnClosed(NativeConnection connection, string reason)
        {
            if (!Closed.Task.IsCompleted) EndReason = reason;
            Closed.Complete(true);
        }
    }

    /// <summary>Connects the router to nodes and callers. Its methods are called under the lock.</summary>
    private sealed class RouterPort(DEngineClient client) : IClientPort
    {
        public void Dial(long connection, int endpoint)
        {
            MemberEndpoint target = client._endpoints[endpoint];
            var wire = new Wire(client, connection, target.Address);
            client._wires.Add(connection, wire);
            client._due.Add(new DeferredAction(() => _ = client.RunWireAsync(wire, target)));
        }

        public void HangUp(long connection)
        {
            if (client._wires.TryGetValue(connection, out Wire? wire)) client._due.Add(new DeferredAction(() => wire.Closed.Complete(true)));
        }

        public bool TrySend(long connection, ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload)
        {
            if (ConnectionOf(connection) is not { } open) return false;
            if (EngineActivities.HasListeners && client.SpanOf(attempt) is { } span) open.QueueTraceSpan(span.ToMessage(), payload.Length);
            return open.TrySendCommand(attempt, kind, payload.Span);
        }

        public bool TrySendRead(long connection, ulong read)
        {
            if (ConnectionOf(connection) is not { } open || !client._reads.TryGetValue(read, out ReadAttempt? attempt)) return false;
            RemoteRead asked = attempt.Read;
            if (asked.Span is { } span) open.QueueTraceSpan(span.ToMessage(), asked.Query.Length + asked.Key.Length + asked.After.Length);
            if (!asked.Query.IsEmpty) return TrySendQuery(open, attempt);
            return asked.Limit > 0
                ? open.TrySendScan(new ClientScan(read, asked.Consistency, asked.Limit), asked.Key.Span, asked.After.Span)
                : open.TrySendGet(read, asked.Consistency, asked.Key.Span);
        }

        public void Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
        {
            if (!client._writes.Remove(operation, out IRemoteWrite? write)) return;
            EngineActivities.End(write.Span, outcome, OperationOutcome.Applied);
            write.Span?.SetReply(reply);
            bool isOther = !KeyValueReply.TryRead(reply, out KeyValueReply read) && outcome == OperationOutcome.Applied;
            write.End(new WriteResult(outcome, read)
            {
                OtherReply = isOther ? reply.ToArray() : null,
                Cause = RejectionCodec.Read(outcome, reply),
            });
        }

        public void FailRead(ulong read, ReadStatus status)
        {
            if (!client._reads.TryGetValue(read, out ReadAttempt? failed)) return;
            EngineActivities.End(failed.Read.Span, status, ReadStatus.Ready);
            failed.End(status switch
            {
                ReadStatus.Overloaded => failed.Read.Rejection?.ToException()
                    ?? new OverloadedException("Too many reads are pending on the node or in this client."),
                ReadStatus.Stopping => client._isDisposed ? Disposed() : client.NotServedError(),
                ReadStatus.NoLeader => client.NotServedError(),
                ReadStatus.Unauthenticated => client.ErrorOf(AccessCheckResult.Unauthenticated, failed.Read.Summary),
                ReadStatus.PermissionDenied => client.ErrorOf(AccessCheckResult.Denied, failed.Read.Summary),
                ReadStatus.TooLarge => BeyondLimits(),
                ReadStatus.Unreadable => new NotReadyException(
                    "The node cannot read this value from its disk. See its log for the cause, and try another node."),
                ReadStatus.NoStore => new InvalidRequestException("The node has no key-value store: storage.state_machine is \"none\"."),
                _ => new InvariantViolationException($"unknown outcome of a read {status}"),
            });
        }

        private static bool TrySendQuery(NativeConnection connection, ReadAttempt attempt)
        {
            RemoteRead read = attempt.Read;
            DEngineException? rejection = connection.CheckRequest(read.Query.Length);
            if (rejection is null) return connection.TrySend(new ClientQuery(attempt.Id, read.Consistency), read.Query.Span);
            attempt.End(rejection);
            return false;
        }

        private NativeConnection? ConnectionOf(long connection) => client._wires.GetValueOrDefault(connection)?.Connection;
    }
}
