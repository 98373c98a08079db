using DEngine.Connection;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;
using DEngine.Tracing;

namespace DEngine;

/// <content>Sockets and time for the router, which decides.</content>
public sealed partial class DEngineClient
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(10);

    private readonly Dictionary<long, Wire> _wires = [];

    /// <summary>What came of the last connection to each address, for people.</summary>
    private readonly Dictionary<string, string> _lastWords = [];

    private Task[] OpenWires()
    {
        lock (_gate) return [.. _wires.Values.Select(wire => wire.Running)];
    }

    private void Wake()
    {
        try
        {
            if (_work.CurrentCount == 0) _work.Release();
        }
        catch (Exception error) when (error is SemaphoreFullException or ObjectDisposedException)
        {
            // Awake already, or over.
        }
    }

    /// <summary>Runs while anything is due; sleeps otherwise.</summary>
    private async Task TickAsync()
    {
        try
        {
            while (true)
            {
                bool isIdle;
                lock (_gate)
                {
                    _router.Tick(_clock.Now);
                    isIdle = _router.NextDeadline is null;
                }

                if (isIdle) await _work.WaitAsync(_disposing.Token).ConfigureAwait(false);
                else await Task.Delay(TickInterval, _disposing.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            // Disposed of.
        }
    }

    /// <summary>Deadlines are not watched any more. So every request that waits is answered now, and no further one is taken.</summary>
    internal void Fail(Exception failure)
    {
        lock (_gate)
        {
            _failure = failure;
            foreach (IRemoteWrite write in _writes.Values)
                write.Fail(new UnknownOutcomeException("The client has failed: the write may have happened, or may still.", failure));
            foreach (RemoteRead read in _reads.Values) read.Result.TrySetException(Failed(failure));
            _writes.Clear();
            FailStreams(() => Failed(failure));
        }
    }

    /// <summary>One connection from the dial to its end, whichever way that comes: the router is told once.</summary>
    private async Task RunWireAsync(Wire wire, MemberEndpoint endpoint)
    {
        try
        {
            NodeAddress address = Parse(endpoint.Address);
            NativeConnection connection = await NativeConnection
                .ConnectAsync(address.Host, address.Port, _options.ClusterId ?? "", wire, _transport, _disposing.Token).ConfigureAwait(false);
            await using (connection.ConfigureAwait(false))
            {
                if (!endpoint.Directory.IsNone && endpoint.Directory != connection.Directory) throw new IOException("another node answers there");
                lock (_gate)
                {
                    wire.Connection = connection;
                    OnDialSucceeded();

                    // Under the gate and before any request, so that the list comes after the greeting is judged, and before the answer to a read.
                    connection.WatchMembers();
                    if (_options.User is not null) wire.Login();
                    bool isOwn = _router.OnGreeted(
                        wire.Id, connection.Node, connection.Directory, connection.History, _clock.Now, FrameFormat.PayloadBytesMax(connection.FrameBytesMax));
                    _lastWords[endpoint.Address] = isOwn
                        ? $"node {connection.Node.Value} took the connection"
                        : $"node {connection.Node.Value} is not of the cluster that this client has worked with, and may have lost its data directory";
                    if (_router.Uses(wire.Id)) SendStreams(connection);
                }

                await wire.Closed.ConfigureAwait(false);
                if (_isDisposed) await connection.FinishAsync().ConfigureAwait(false);
            }
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // There is no answer, or what answers is no node or does not want this client: as good as closed.
            lock (_gate)
            {
                _lastWords[endpoint.Address] = TcpSockets.ReasonOf(error);
                OnDialFailed(endpoint.Address, error);
            }
        }

        lock (_gate)
        {
            _wires.Remove(wire.Id);
            _router.OnClosed(wire.Id, _clock.Now);
            EndStreams(wire.Connection);
        }

        Wake();
    }

    private void OnReadAnswer(long connection, ulong id, ReadStatus status, Func<RemoteRead, ScanPage> page)
    {
        lock (_gate)
        {
            bool isTaken = _router.OnReadResult(connection, id, status, _clock.Now);
            if (isTaken && _reads.TryGetValue(id, out RemoteRead? read)) read.Result.TrySetResult(page(read));
        }
    }

    /// <summary>A connection, or what may become one, under its number.</summary>
    private sealed partial class Wire(DEngineClient client, long id, string address) : INativeReceiver
    {
        private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public long Id { get; } = id;

        public Task Running { get; set; } = Task.CompletedTask;

        public Task Closed => _closed.Task;

        public NativeConnection? Connection { get; set; }

        /// <summary>Also of one that is still being dialled: it closes as soon as it is there.</summary>
        public void HangUp() => _closed.TrySetResult();

        public void OnResult(in ClientResult result, ReadOnlySpan<byte> reply)
        {
            lock (client._gate)
            {
                if (result.Id == LoginId) OnLoginResult(reply);
                else client._router.OnResult(Id, result.Id, result.Status, result.Leader, reply, client._clock.Now);
            }
        }

        public void OnGetResult(in ClientGetResult result, ReadOnlySpan<byte> value)
        {
            bool found = result.Found;
            long revision = result.Revision;
            byte[] bytes = value.ToArray();
            client.OnReadAnswer(
                Id, result.Id, result.Status, read => new ScanPage(found ? [new KeyValueEntry(read.Key, bytes, revision)] : [], revision, false));
        }

        public void OnScanResult(in ClientScanResult result, ScanRecords records)
        {
            var entries = new List<KeyValueEntry>(result.Count);
            foreach (ScanRecord record in records) entries.Add(new KeyValueEntry(record.Key.ToArray(), record.Value.ToArray(), record.Revision));
            var page = new ScanPage(entries, result.Revision, result.More);
            client.OnReadAnswer(Id, result.Id, result.Status, _ => page);
        }

        public void OnMembers(in ClientMembers members)
        {
            lock (client._gate)
            {
                if (!client._router.Uses(Id)) return;
                if (client._options.DiscoversMembers) client._endpoints.Learn(members.Members, client._router);
                if (!client._router.OnMembers(Id, members.Members, client._clock.Now)) client._lastWords[address] = "the node is no member";
            }
        }

        public void OnClosed(NativeConnection connection, string reason) => _closed.TrySetResult();
    }

    /// <summary>How the router reaches nodes and callers. Under the gate.</summary>
    private sealed class RouterPort(DEngineClient client) : IClientPort
    {
        public void Dial(long connection, int endpoint)
        {
            MemberEndpoint target = client._endpoints[endpoint];
            var wire = new Wire(client, connection, target.Address);
            client._wires.Add(connection, wire);
            wire.Running = Task.Run(() => client.RunWireAsync(wire, target));
        }

        public void HangUp(long connection)
        {
            if (client._wires.TryGetValue(connection, out Wire? wire)) wire.HangUp();
        }

        public bool TrySend(long connection, ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload)
        {
            if (ConnectionOf(connection) is not { } open) return false;
            if (EngineActivities.HasListeners && client.SpanOf(attempt) is { } span) open.Announce(span.ToMessage(), payload.Length);
            return open.TrySendCommand(attempt, kind, payload.Span);
        }

        public bool TrySendRead(long connection, ulong read)
        {
            if (ConnectionOf(connection) is not { } open || !client._reads.TryGetValue(read, out RemoteRead? asked)) return false;
            if (asked.Span is { } span) open.Announce(span.ToMessage(), asked.Query.Length + asked.Key.Length + asked.After.Length);
            if (!asked.Query.IsEmpty) return TrySendQuery(open, asked);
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
            write.Complete(new WriteResult(outcome, read) { OtherReply = isOther ? reply.ToArray() : null });
        }

        public void FailRead(ulong read, ReadStatus status)
        {
            if (!client._reads.TryGetValue(read, out RemoteRead? failed)) return;
            EngineActivities.End(failed.Span, status, ReadStatus.Ready);
            failed.Result.TrySetException(status switch
            {
                ReadStatus.Overloaded => new OverloadedException("Too many reads are waiting, on the node or in this client."),
                ReadStatus.Stopping => client._isDisposed ? Disposed() : client.NotServed(),
                ReadStatus.NoLeader => client.NotServed(),
                ReadStatus.Unauthenticated => client.ErrorOf(AccessVerdict.Unauthenticated, failed.Summary),
                ReadStatus.PermissionDenied => client.ErrorOf(AccessVerdict.Denied, failed.Summary),
                ReadStatus.TooLarge => BeyondLimits(),
                ReadStatus.Unreadable => new NotReadyException("The node cannot read this value from its disk; its log says why. Ask another node."),
                ReadStatus.NoStore => new InvalidRequestException("The node has no key-value store: storage.state_machine is \"none\"."),
                _ => new InvariantViolationException($"unknown end of a read {status}"),
            });
        }

        private static bool TrySendQuery(NativeConnection connection, RemoteRead read)
        {
            if (connection.RefusalOf(read.Query.Length) is not { } refusal) return connection.TrySend(new ClientQuery(read.Id, read.Consistency), read.Query.Span);
            read.Result.TrySetException(refusal);
            return false;
        }

        private NativeConnection? ConnectionOf(long connection) => client._wires.GetValueOrDefault(connection)?.Connection;
    }
}
