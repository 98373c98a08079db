using System.Buffers;
using System.Collections.Concurrent;
using DEngine.Core.EventLoop;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;
using DEngine.Storage;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;
using DEngine.Threads;

namespace DEngine.Runtime.Tests.EventLoop;

/// <summary>Two loops that hand each other the frames of a pass in one array, as connections do.</summary>
public sealed class LoopPairTests
{
    [Fact]
    public async Task Two_loops_form_a_cluster_report_its_lineage_and_replicate()
    {
        await using var first = new End(1);
        await using var second = new End(2);
        (first.Other, second.Other) = (second, first);
        Assert.False(first.Loop.Directory.History.IsFormed);
        Assert.False(first.Loop.Directory.Directory.IsNone);
        first.Loop.Start();
        second.Loop.Start();

        await Waiting.UntilAsync(async () => await first.PutAsync().WaitAsync(TestWait.Long) == OperationOutcome.Applied);
        await TestWait.UntilAsync(() => second.Store.View().Count == 1 && first.Reported.Any(reported => reported.History.IsFormed));
        await first.Loop.StopAsync();
        DirectoryStamp[] reported = [.. first.Reported];
        Assert.DoesNotContain(reported.Zip(reported.Skip(1)), pair => pair.First == pair.Second);
    }

    private sealed class End : IAsyncDisposable, INodeNetwork, INodeObserver
    {
        private readonly MonotonicClock _clock = new();
        private readonly ArrayBufferWriter<byte> _pass = new();
        private readonly NodeId _id;
        private DirectoryStamp _stamp;

        public End(uint id)
        {
            _id = new NodeId(id);
            var raft = new RaftOptions
            {
                ElectionTimeoutMin = TimeSpan.FromSeconds(5),
                ElectionTimeoutMax = TimeSpan.FromSeconds(7),
                HeartbeatInterval = TimeSpan.FromMilliseconds(10),
                LeaseDuration = TimeSpan.FromMilliseconds(30),
            };
            var log = new MemoryLog();
            log.Open(_ => { });
            var snapshots = new SnapshotFiles(new SimulatedDisk());
            snapshots.Open();
            _stamp = new DirectoryStamp(new NodeIdentity(id), new Incarnation(1, id), default);
            var members = new Membership([new Member(new NodeId(1), MembershipRole.Voter), new Member(new NodeId(2), MembershipRole.Voter)], isInitial: true);
            var start = new NodeStart(_id, members, new NodeOptions { Raft = raft }, default, new RaftLog(), Store, Directory: _stamp);
            Loop = new NodeLoop(start, new NodeLoopPorts(this, log, snapshots, this, _clock, Fatal.Enqueue, OnDirectory: Reported.Enqueue), new(), seed: id);
        }

        public NodeLoop Loop { get; }

        public End? Other { get; set; }

        public KeyValueStore Store { get; } = new();

        public ConcurrentQueue<Exception> Fatal { get; } = NodeWatch.FatalErrors();

        public ConcurrentQueue<DirectoryStamp> Reported { get; } = new();

        public Task<OperationOutcome> PutAsync()
        {
            var command = KeyValueCommand.Put("a"u8, "1"u8);
            var bytes = new CommandBuffer(command.Size);
            command.Write(bytes.Span);
            var waiter = new OperationWaiter();
            Assert.Equal(PostResult.Accepted, Loop.TrySubmitOperation(waiter, bytes, _clock.Now + TestWait.Long));
            return waiter.Outcome.Task;
        }

        public void SetDirectory(in DirectoryStamp stamp)
        {
            Flush();
            _stamp = stamp;
        }

        public void Send(NodeId target, ReadOnlySpan<byte> frame) => _pass.Write(frame);

        public void Flush()
        {
            if (_pass.WrittenCount == 0) return;
            byte[] frames = ArrayPool<byte>.Shared.Rent(_pass.WrittenCount);
            _pass.WrittenSpan.CopyTo(frames);
            Other!.Loop.TryPostFrames(_id, _stamp, frames, _pass.WrittenCount);
            _pass.Clear();
        }

        public bool IsConnected(NodeId peer) => true;

        public Incarnation AnsweringAt(NodeId peer) => Incarnation.None;

        public void OnEvent(NodeEvent happened)
        {
        }

        public async ValueTask DisposeAsync() => await Loop.StopAsync().WaitAsync(TestWait.Long);
    }
}
