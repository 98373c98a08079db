using System.Diagnostics;
using System.Runtime.CompilerServices;
using DEngine.Core.EventLoop;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;
using DEngine.Store;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine.Engine;

/// <summary>The store from inside the process: writes and confirmed reads through the loop, other reads straight from the published state.</summary>
internal sealed partial class EngineClient : IKeyValueClient
{
    private static readonly TimeSpan ReadRetryInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>A loop that has not answered a cancellation by then hangs, and the outcome is unknown.</summary>
    private static readonly TimeSpan CancelPatience = TimeSpan.FromSeconds(1);

    private readonly PendingWrite.Spares _writes;
    private readonly PendingRead.Spares _reads;
    private readonly PendingProposal.Spares _proposals;
    private readonly NodeLoop _loop;
    private readonly IKeyValueReader _store;
    private readonly KeyValueRequests _requests;
    private readonly MonotonicClock _clock;
    private readonly TimeSpan _timeout;
    private readonly Func<ReadConsistency?, ReadConsistency> _consistencyOf;
    private readonly Func<LeaderInfo?> _leader;
    private readonly NodeCondition _condition;
    private readonly EngineMetrics _metrics;

    /// <summary>The term in which this node must lead for a write to be proposed; 0: any leader takes it.</summary>
    private long _fence;

    public EngineClient(
        NodeLoop loop,
        IKeyValueReader store,
        KeyValueRequests requests,
        MonotonicClock clock,
        TimeSpan timeout,
        Func<ReadConsistency?, ReadConsistency> consistencyOf,
        Func<LeaderInfo?> leader,
        NodeCondition condition,
        EngineMetrics metrics)
    {
        var answers = new AnswerQueue();
        loop.OnAnswersDue += answers.Flush;
        (_writes, _reads, _proposals) = (new(answers), new(answers), new(answers));
        _loop = loop;
        _store = store;
        _requests = requests;
        _clock = clock;
        _timeout = timeout;
        _consistencyOf = consistencyOf;
        _leader = leader;
        _condition = condition;
        _metrics = metrics;
        Calls = new StoreCalls(this, requests.Rules);
    }

    public bool HasStore { get; init; } = true;

    /// <summary>A client whose writes are proposed only while this node leads in <paramref name="term"/>, and are never forwarded.</summary>
    public EngineClient FencedBy(long term)
    {
        var fenced = (EngineClient)MemberwiseClone();
        fenced._fence = term;
        fenced.Calls = new StoreCalls(fenced, _requests.Rules);
        return fenced;
    }

    public ReadConsistency ConsistencyOf(ReadConsistency? asked) => _consistencyOf(asked);

    public ValueTask<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        try
        {
            return WriteAsync(_requests.Put(key.Span, value.Span), static reply => reply.Revision, cancellationToken);
        }
        catch (DEngineException mistake)
        {
            return ValueTask.FromException<long>(mistake);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ConditionalResult> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        KeyValueReply reply = await WriteAsync(_requests.Delete(key.Span), cancellationToken).ConfigureAwait(false);
        return new ConditionalResult(reply.Succeeded, reply.Revision);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        KeyValueReply reply = await WriteAsync(_requests.CompareAndSwap(key.Span, expected, value.Span), cancellationToken).ConfigureAwait(false);
        return new ConditionalResult(reply.Succeeded, reply.Revision);
    }

    public ValueTask<KeyValueEntry?> GetAsync(ReadOnlyMemory<byte> key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default)
    {
        // A read in memory cannot fail. Without a try block the entry is built in its place, and not copied three times.
        if (_store is not KeyValueStore || !HasStore || !_requests.Rules.IsKeyLength(key.Length)) return GetCheckedAsync(key, consistency, cancellationToken);
        return GetUncheckedAsync(key, _consistencyOf(consistency), cancellationToken);
    }

    private ValueTask<KeyValueEntry?> GetCheckedAsync(ReadOnlyMemory<byte> key, ReadConsistency? consistency, CancellationToken cancellationToken)
    {
        try
        {
            ThrowUnlessStore();
            _requests.CheckKey(key.Span);
            return GetUncheckedAsync(key, _consistencyOf(consistency), cancellationToken);
        }
        catch (Exception failure) when (failure is DEngineException or IOException or ObjectDisposedException)
        {
            return ValueTask.FromException<KeyValueEntry?>(failure is ObjectDisposedException ? NotReady() : failure);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ValueTask<KeyValueEntry?> GetUncheckedAsync(ReadOnlyMemory<byte> key, ReadConsistency asked, CancellationToken cancellationToken)
    {
        if (!_loop.TryGet(_store, asked, key.Span, out KeyValueRecord? record)
            || (Access.IsEnabled && Access.Judge(_caller, KeyRange.Key(key), MayRead) != AccessVerdict.Allowed))
            return GetConfirmedAsync(key, asked, cancellationToken);
        _metrics.CountRead(asked);
        if (record is null) return default;
        return new(record.ToEntry());
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<KeyValueEntry?> GetConfirmedAsync(ReadOnlyMemory<byte> key, ReadConsistency asked, CancellationToken cancellationToken)
    {
        if (Access.IsEnabled) await Access.DemandAsync(_caller, "get", KeyRange.Key(key), MayRead, cancellationToken).ConfigureAwait(false);
        try
        {
            await ConfirmAsync(asked, cancellationToken).ConfigureAwait(false);
            _ = _store.TryGet(key.Span, out KeyValueRecord? record);
            if (Access.IsEnabled) Access.Demand(_caller, "get", KeyRange.Key(key), MayRead);
            return record?.ToEntry();
        }
        catch (ObjectDisposedException)
        {
            throw NotReady();
        }
    }

    public async ValueTask<ScanPage> ScanAsync(
        ReadOnlyMemory<byte> prefix,
        ReadOnlyMemory<byte>? after = null,
        int limit = 1000,
        ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default)
    {
        ThrowUnlessStore();
        _requests.CheckScan(prefix.Span, after.GetValueOrDefault().Span, limit);
        if (Access.IsEnabled) await Access.DemandAsync(_caller, "scan", KeyRange.Prefix(prefix), MayRead, cancellationToken).ConfigureAwait(false);
        await ConfirmAsync(_consistencyOf(consistency), cancellationToken).ConfigureAwait(false);
        var records = new List<KeyValueRecord>(Math.Min(limit, 64));
        try
        {
            KeyValueScan scan = _store.Scan(prefix.Span, after.GetValueOrDefault().Span, limit, KeyValueRequests.ScanBytesMax, records);
            if (Access.IsEnabled) Access.Demand(_caller, "scan", KeyRange.Prefix(prefix), MayRead);
            return new ScanPage(records.ConvertAll(static record => record.ToEntry()), scan.AppliedIndex, scan.HasMore);
        }
        catch (ObjectDisposedException)
        {
            throw NotReady();
        }
    }

    /// <summary>Completes when the published state is recent enough for such a read.</summary>
    public ValueTask ConfirmAsync(ReadConsistency consistency, CancellationToken cancellationToken)
    {
        _metrics.CountRead(consistency);
        if (_loop.Admits(consistency)) return ValueTask.CompletedTask;
        if (consistency != ReadConsistency.Eventual) ThrowIfRefused();
        return ConfirmByLoopAsync(consistency, cancellationToken);
    }

    /// <summary>Completes when this node has applied what was committed when this was called: the question of a health check, which is no read.</summary>
    /// <remarks>Not by the lease, which outlasts the majority.</remarks>
    public ValueTask CatchUpAsync(CancellationToken cancellationToken) => ConfirmByLoopAsync(ReadConsistency.Linearizable, cancellationToken);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask ConfirmByLoopAsync(ReadConsistency consistency, CancellationToken cancellationToken)
    {
        using Activity? activity = StartSpan(EngineActivities.Read)?.SetTag(EngineActivities.ConsistencyTag, consistency.ToString());
        TimeSpan deadline = _clock.Now + _timeout;
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            PendingRead pending = _reads.Take();
            PostResult posted = _loop.TrySubmitRead(pending, consistency);
            if (posted != PostResult.Accepted) pending.GiveBack();
            ThrowUnlessAccepted(posted);
            ReadStatus? status = await pending.WaitAsync(cancellationToken).ConfigureAwait(false);
            if (status is not { } answered) throw new OperationCanceledException(cancellationToken);
            EngineActivities.End(activity, answered, ReadStatus.Ready);
            if (answered == ReadStatus.NoLeader) ThrowIfRefused();
            switch (ReadRetry.After(answered, isElsewhere: false, deadline, _clock.Now))
            {
                case ReadStep.Done:
                    return;
                case ReadStep.Again:
                    await Task.Delay(ReadRetryInterval, cancellationToken).ConfigureAwait(false);
                    break;
                case ReadStep.Failed:
                    throw answered switch
                    {
                        ReadStatus.Overloaded => new OverloadedException("Too many reads are waiting on this node."),
                        ReadStatus.Stopping => NotReady(),
                        _ => NotTaken("read"),
                    };
                default:
                    Invariant.Broken("a read is done, asked again, or failed");
                    break;
            }
        }
    }

    private ValueTask<KeyValueReply> WriteAsync(CommandBuffer command, CancellationToken cancellationToken) =>
        WriteAsync(command, static reply => reply, cancellationToken);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<T> WriteAsync<T>(CommandBuffer command, Func<KeyValueReply, T> resultOf, CancellationToken cancellationToken)
    {
        ThrowUnlessStore();
        using Activity? activity = StartWrite(command);
        cancellationToken.ThrowIfCancellationRequested();
        if (Access.IsEnabled) command = await Access.AdmitAsync(_caller, command, cancellationToken).ConfigureAwait(false);
        ThrowIfRefused();
        PendingWrite pending = _writes.Take();
        PostResult posted = _loop.TrySubmitFenced(pending, command, _clock.Now + _timeout, _fence);
        if (posted != PostResult.Accepted) pending.GiveBack();
        ThrowUnlessAccepted(posted);
        WriteResult result = await pending.WaitAsync(cancellationToken).ConfigureAwait(false);
        if (result.IsCancelled && await TryCancelAsync(pending, pending.Late).ConfigureAwait(false)) result = await pending.Late.ConfigureAwait(false);
        EndWrite(activity, result.Outcome);
        activity?.SetReply(result.Reply);
        if (result is { Outcome: OperationOutcome.Applied, Reply.Status: KeyValueStatus.Ok }) return resultOf(result.Reply);
        if (result.Reply.Status == KeyValueStatus.QuotaExceeded) throw StoreErrors.QuotaExceeded();
        if (result.Refusal is not AccessVerdict.Allowed and var verdict)
            return resultOf(await WriteAgainAsync(command, verdict, cancellationToken).ConfigureAwait(false));
        throw ErrorOf(result.Outcome, "the key-value store", cancellationToken);
    }

    /// <summary>The same for a named state machine.</summary>
    public async ValueTask<byte[]> ProposeAsync(string name, CommandBuffer command, CancellationToken cancellationToken)
    {
        using Activity? activity = StartSpan("dengine.propose")?.SetTag("dengine.state_machine", name);
        (OperationOutcome outcome, byte[]? reply) = await SubmitAsync(command, activity, cancellationToken).ConfigureAwait(false);
        return outcome == OperationOutcome.Applied ? reply! : throw ErrorOf(outcome, $"the state machine \"{name}\"", cancellationToken);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<(OperationOutcome, byte[]?)> SubmitAsync(CommandBuffer command, Activity? activity, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        ThrowIfRefused();
        PendingProposal pending = _proposals.Take();
        ThrowUnlessAccepted(_loop.TrySubmitFenced(pending, command, _clock.Now + _timeout, _fence));
        (OperationOutcome outcome, byte[]? reply) = await pending.WaitAsync(cancellationToken).ConfigureAwait(false);
        if (reply is null && await TryCancelAsync(pending, pending.Late).ConfigureAwait(false)) (outcome, reply) = await pending.Late.ConfigureAwait(false);
        EndWrite(activity, outcome);
        return (outcome, reply);
    }

    private async Task<bool> TryCancelAsync(IOperationReceiver pending, Task answer)
    {
        _loop.Cancel(pending);
        await answer.WaitAsync(CancelPatience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return answer.IsCompleted;
    }

    private Exception ErrorOf(OperationOutcome outcome, string target, CancellationToken cancellationToken) => outcome switch
    {
        OperationOutcome.Applied or OperationOutcome.Malformed =>
            new InvalidRequestException($"The leader lacks {target}, or cannot read this command for it. Run the same version of the application on every node."),
        OperationOutcome.NoLeader when cancellationToken.IsCancellationRequested =>
            new OperationCanceledException("The write was cancelled before a leader took it: it has not happened, and will not.", cancellationToken),
        OperationOutcome.NoLeader when _fence != 0 => new NoLeaderException(
            $"Nothing was written: this leader service belongs to term {_fence}, in which its node no longer leads or reaches no majority. Let the service end.", _leader()),
        OperationOutcome.NoLeader => NotTaken("write"),
        OperationOutcome.Overloaded => new OverloadedException(
            $"Too many writes are waiting in the cluster: more than raft.backpressure allows, or than {target} can apply in time. Nothing was written; try again."),
        OperationOutcome.StorageFull => new StorageFullException(StorageFullException.WhatToDo),
        OperationOutcome.Unknown when cancellationToken.IsCancellationRequested => new UnknownOutcomeException(
            "The caller stopped waiting: the write may have happened, or may still.", new OperationCanceledException(cancellationToken)),
        OperationOutcome.Unknown when _fence != 0 => new UnknownOutcomeException(
            $"No answer came while this node led in term {_fence}: the write may have happened, or may still, but not after a write of a later leader."),
        OperationOutcome.Unknown => new UnknownOutcomeException("No answer came in time: the write may have happened, or may still."),
        _ => throw new InvariantViolationException($"unknown outcome {outcome}"),
    };

    private void ThrowUnlessStore()
    {
        if (!HasStore) throw NoStore();
    }

    private static void ThrowUnlessAccepted(PostResult posted)
    {
        if (posted == PostResult.Full) throw new OverloadedException("Too many requests are waiting on this node.");
        if (posted == PostResult.Closed) throw NotReady();
    }

    /// <summary>The loop would refuse it too, and say less: callers would ask again until their time is over.</summary>
    private void ThrowIfRefused()
    {
        if (_condition.WhyRefused is { } reason) throw new NotReadyException(reason);
    }

    private static NotReadyException NotReady() => new(NodeCondition.Stopped);

    private DEngineException NotTaken(string what)
    {
        if (_condition.WhyRefused is { } refused) return new NotReadyException(refused);
        LeaderInfo? leader = _leader();
        string reason = _condition.WhyNotReady ?? $"Node {leader?.NodeId} leads as far as this node knows, and gave no answer: fewer than a majority of the voters may be up.";
        return new NoLeaderException($"No leader took the {what} within {_timeout.TotalSeconds:0.#} s. {reason}", leader);
    }
}
