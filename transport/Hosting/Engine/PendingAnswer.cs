using System.Collections.Concurrent;
using System.Threading.Tasks.Sources;
using DEngine.Core.EventLoop;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Threads;

namespace DEngine.Engine;

/// <summary>
/// A request that waits for the loop, awaited without a task of its own. Decided once: by the loop or by a cancellation, whichever comes first. Reused
/// only when the loop decided, since otherwise the loop still has it.
/// </summary>
internal abstract class PendingAnswer<TSelf, TResult, TThreads> : IValueTaskSource<TResult>, IDecidedAnswer
    where TSelf : PendingAnswer<TSelf, TResult, TThreads>, new()
    where TThreads : struct, IThreads
{
    private ManualResetValueTaskSourceCore<TResult> _core;
    private TResult _result = default!;
    private CancellationTokenRegistration _registration;
    private Spares? _home;
    private int _decided;
    private bool _isCancelled;
    private TaskCompletionSource<TResult>? _late;

    /// <inheritdoc cref="IOperationReceiver.Token"/>
    public ulong Token { get; set; }

    /// <summary>What the loop says after the caller has been given <see cref="Cancelled"/>.</summary>
    public Task<TResult> Late => _late!.Task;

    TResult IValueTaskSource<TResult>.GetResult(short token)
    {
        // Waits for a cancellation that is running, so that none can reach the next use of this object.
        TThreads.Unregister(_registration);
        _registration = default;
        bool reusable = !_isCancelled;
        try
        {
            return _core.GetResult(token);
        }
        finally
        {
            if (reusable) _home!.Return((TSelf)this);
        }
    }

    ValueTaskSourceStatus IValueTaskSource<TResult>.GetStatus(short token) => _core.GetStatus(token);

    void IValueTaskSource<TResult>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _core.OnCompleted(continuation, state, token, flags);

    /// <summary>After the loop has taken the request on; it will decide, or has decided.</summary>
    public ValueTask<TResult> WaitAsync(CancellationToken cancellationToken)
    {
        // The token is read first: the registration may run at once.
        short version = _core.Version;
        if (cancellationToken.CanBeCanceled) _registration = TThreads.Register(static state => ((TSelf)state!).Cancel(), this, cancellationToken);
        return new ValueTask<TResult>(this, version);
    }

    /// <summary>The loop has not taken the request: no other thread knows of this object.</summary>
    public void GiveBack() => _home!.Return((TSelf)this);

    protected void Decide(TResult result)
    {
        TThreads.Step();
        bool isFirst = Interlocked.Exchange(ref _decided, 1) == 0;
        TThreads.Step();
        if (!isFirst)
        {
            _late!.SetResult(result);
        }
        else if (_home!.Queue is { } queue)
        {
            _result = result;
            queue.Add(this);
        }
        else
        {
            _core.SetResult(result);
        }
    }

    void IDecidedAnswer.RunCaller()
    {
        (TResult result, _result) = (_result, default!);
        _core.RunContinuationsAsynchronously = false;
        _core.SetResult(result);
    }

    /// <summary>The result for a caller that has cancelled.</summary>
    protected abstract TResult Cancelled { get; }

    private void Cancel()
    {
        _late = new TaskCompletionSource<TResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        TThreads.Step();
        if (Interlocked.Exchange(ref _decided, 1) != 0)
        {
            // The loop may hang between its decision and the end of its pass.
            _home!.Queue?.RequestThread();
            return;
        }

        _isCancelled = true;
        TThreads.Step();
        _core.SetResult(Cancelled);
    }

    /// <summary>Answers that are not in use.</summary>
    /// <param name="queue">Takes the loop's answers to their callers; null: each goes to the pool by itself.</param>
    internal sealed class Spares(AnswerQueue? queue = null)
    {
        private const int CountMax = 4096;

        private readonly ConcurrentQueue<TSelf> _spares = new();

        public AnswerQueue? Queue => queue;

        /// <summary>One that is ready for a request.</summary>
        public TSelf Take()
        {
            TThreads.Step();
            if (!_spares.TryDequeue(out TSelf? answer)) answer = new TSelf { _home = this };
            answer._core.Reset();
            answer._core.RunContinuationsAsynchronously = true;
            answer._isCancelled = false;
            Volatile.Write(ref answer._decided, 0);
            return answer;
        }

        public void Return(TSelf answer)
        {
            TThreads.Step();
            if (_spares.Count < CountMax) _spares.Enqueue(answer);
        }
    }
}

/// <summary>A write that waits.</summary>
internal sealed class PendingWrite : PendingAnswer<PendingWrite, WriteResult, RealThreads>, IOperationReceiver
{
    protected override WriteResult Cancelled => new(OperationOutcome.Unknown, default, IsCancelled: true);

    void IOperationReceiver.OnOperationResult(OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        bool isReply = KeyValueReply.TryRead(reply, out KeyValueReply read);
        Invariant.Holds(isReply || outcome != OperationOutcome.Applied, "the store answers with a reply");

        Decide(new WriteResult(outcome, read));
    }
}

/// <summary>A read that waits for leave.</summary>
internal sealed class PendingRead : PendingAnswer<PendingRead, ReadStatus?, RealThreads>, IReadReceiver
{
    protected override ReadStatus? Cancelled => null;

    void IReadReceiver.OnReadResult(ReadStatus status) => Decide(status);
}

/// <summary>A command for an application's state machine that waits. No reply: the caller has cancelled.</summary>
internal sealed class PendingProposal : PendingAnswer<PendingProposal, (OperationOutcome Outcome, byte[]? Reply), RealThreads>, IOperationReceiver
{
    protected override (OperationOutcome, byte[]?) Cancelled => (OperationOutcome.Unknown, null);

    void IOperationReceiver.OnOperationResult(OperationOutcome outcome, ReadOnlySpan<byte> reply) => Decide((outcome, reply.ToArray()));
}
