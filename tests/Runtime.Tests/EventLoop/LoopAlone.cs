using System.Collections.Concurrent;
using DEngine.Core.EventLoop;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Scrub;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;
using DEngine.Threads;

namespace DEngine.Runtime.Tests.EventLoop;

/// <summary>A loop whose node is the only member, so that it becomes the leader immediately.</summary>
internal sealed class LoopAlone : IAsyncDisposable, INodeNetwork, INodeObserver
{
    private readonly MonotonicClock _clock = new();
    private long _syncsReported;

    public LoopAlone(ILogStorage log, NodeLoopOptions? options = null, bool isStarted = true)
    {
        var id = new NodeId(1);
        var raft = new RaftOptions
        {
            ElectionTimeoutMin = TimeSpan.FromMilliseconds(50),
            ElectionTimeoutMax = TimeSpan.FromMilliseconds(100),
            HeartbeatInterval = TimeSpan.FromMilliseconds(10),
            LeaseDuration = TimeSpan.FromMilliseconds(30),
        };
        log.Open(_ => { });
        var snapshots = new SnapshotFiles(new SimulatedDisk());
        snapshots.Open();
        var start = new NodeStart(id, new Membership(id), new NodeOptions { Raft = raft }, default, new RaftLog(), Store);
        var ports = new NodeLoopPorts(this, log, snapshots, this, _clock, Fatal.Enqueue, _ => Interlocked.Increment(ref _syncsReported), Scrubbed.Enqueue);
        Loop = new NodeLoop(start, ports, options ?? new NodeLoopOptions(), seed: 1);
        if (isStarted) Loop.Start();
    }

    public NodeLoop Loop { get; }

    public KeyValueStore Store { get; } = new();

    public ConcurrentQueue<Exception> Fatal { get; } = NodeWatch.FatalErrors();

    public ConcurrentQueue<NodeEvent> Events { get; } = new();

    public ConcurrentQueue<ScrubStep> Scrubbed { get; } = new();

    public long SyncsReported => Volatile.Read(ref _syncsReported);

    public Task<OperationOutcome> PutAsync(string key, string value) => PutAsync(key, value, new OperationWaiter());

    public async Task<OperationOutcome> PutAsync(string key, string value, OperationWaiter waiter)
    {
        var command = KeyValueCommand.Put(System.Text.Encoding.UTF8.GetBytes(key), System.Text.Encoding.UTF8.GetBytes(value));
        var bytes = new CommandBuffer(command.Size);
        command.Write(bytes.Span);
        PostResult posted = Loop.TrySubmitOperation(waiter, bytes, _clock.Now + TestWait.Long);
        return posted == PostResult.Accepted ? await waiter.Outcome.Task.WaitAsync(TestWait.Long) : OperationOutcome.NoLeader;
    }

    public async Task<ReadStatus> ReadAsync(ReadConsistency consistency)
    {
        var waiter = new ReadWaiter();
        Assert.Equal(PostResult.Accepted, Loop.TrySubmitRead(waiter, consistency));
        return await waiter.Status.Task.WaitAsync(TestWait.Long);
    }

    public async ValueTask DisposeAsync() => await Loop.StopAsync().WaitAsync(TestWait.Long);

    /// <summary>Discards the node's responses to a non-member whose frames a test has posted.</summary>
    public void Send(NodeId target, ReadOnlySpan<byte> frame)
    {
    }

    public void Flush()
    {
    }

    public bool IsConnected(NodeId peer) => false;

    public Incarnation AnsweringAt(NodeId peer) => Incarnation.None;

    public void OnEvent(NodeEvent happened) => Events.Enqueue(happened);
}

internal sealed class OperationWaiter : IOperationReceiver
{
    public ulong Token { get; set; }

    public TaskCompletionSource<OperationOutcome> Outcome { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void OnOperationResult(OperationOutcome outcome, ReadOnlySpan<byte> reply) => Outcome.SetResult(outcome);
}

internal sealed class ReadWaiter : IReadReceiver
{
    public TaskCompletionSource<ReadStatus> Status { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void OnReadResult(ReadStatus status) => Status.SetResult(status);
}
