using DEngine.Core.Raft;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;
using DEngine.Runtime.Tests.Disk;
using DEngine.Runtime.Threads;
using DEngine.Storage;
using DEngine.Threads;

namespace DEngine.Runtime.Tests.EventLoop;

/// <summary>Checks that a stop or a cancellation ends work in any state, and that a stopped loop no longer reports a role or a leader.</summary>
public sealed class StopAndCancelTests
{
    [Fact]
    public async Task A_loop_that_was_never_started_releases_its_storage_and_accepts_no_work()
    {
        await using var alone = new LoopAlone(new MemoryLog(), new NodeLoopOptions { ThreadsEnd = TestWait.Long }, isStarted: false);
        await alone.Loop.StopAsync();
        Assert.True(alone.Loop.StorageReleased.IsCompletedSuccessfully);
        Assert.Equal(OperationOutcome.NoLeader, await alone.PutAsync("a", "1"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_loop_that_has_ended_names_no_leader(bool hasFailed)
    {
        await using var alone = new LoopAlone(new MemoryLog());
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("a", "1"));
        await WaitForPostedWorkAsync(alone);
        Assert.Equal((Role.Leader, new NodeId(1)), (alone.Loop.Counters.Role, alone.Loop.Counters.Leader));
        if (hasFailed)
        {
            await Assert.ThrowsAsync<ObjectDisposedException>(() => alone.Loop.CallAsync<int>((_, _) => throw new IOException("for the test")));
            Assert.IsType<IOException>(await NodeWatch.TakeAsync(alone.Fatal));
        }

        await alone.Loop.StopAsync().WaitAsync(TestWait.Long);
        Assert.Equal((Role.Follower, NodeId.None), (alone.Loop.Counters.Role, alone.Loop.Counters.Leader));
    }

    [Fact]
    public async Task An_operation_that_cannot_commit_gets_a_response_when_it_is_cancelled_and_the_others_continue()
    {
        using var log = new ScriptedLog();
        await using var alone = new LoopAlone(log);
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("a", "1"));
        log.Hang();
        var waiter = new OperationWaiter();
        Task<OperationOutcome> cancelled = alone.PutAsync("b", "2", waiter);
        Task<OperationOutcome> other = alone.PutAsync("c", "3");
        await WaitForPostedWorkAsync(alone);
        alone.Loop.Cancel(waiter);
        await WaitForPostedWorkAsync(alone);
        bool hasResponse = waiter.Outcome.Task.IsCompleted;
        log.Continue();
        Assert.True(hasResponse);
        Assert.Equal((OperationOutcome.Unknown, OperationOutcome.Applied), (await cancelled, await other));
    }

    [Fact]
    public async Task Cancelling_a_completed_operation_affects_no_later_one()
    {
        using var log = new ScriptedLog();
        await using var alone = new LoopAlone(log);
        var responded = new OperationWaiter();
        Assert.Equal(OperationOutcome.Applied, await alone.PutAsync("a", "1", responded));
        log.Hang();
        Task<OperationOutcome> later = alone.PutAsync("b", "2");
        alone.Loop.Cancel(responded);
        await WaitForPostedWorkAsync(alone);
        log.Continue();
        Assert.Equal(OperationOutcome.Applied, await later);
    }

    [Fact]
    public async Task A_paused_worker_does_not_spin_and_accepts_work_and_a_stop()
    {
        const int Spinning = 1000;
        var submissions = new Submissions<int, RealThreads>();
        var resting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int asked = 0;
        Task rest = Task.Run(() => submissions.Pause(() =>
        {
            resting.TrySetResult();
            return ++asked < Spinning ? TimeSpan.MaxValue : TimeSpan.Zero;
        }));
        await resting.Task.WaitAsync(TestWait.Long);
        submissions.Submit(1);
        submissions.Stop();
        submissions.Submit(2);
        await rest.WaitAsync(TestWait.Long);
        Assert.InRange(asked, 1, Spinning - 1);
        Assert.Equal(1, Assert.Single(submissions.Take(() => TimeSpan.Zero, out bool isStopping)));
        Assert.True(isStopping);
    }

    /// <summary>Waits for the end of the pass that takes everything posted so far.</summary>
    private static async Task WaitForPostedWorkAsync(LoopAlone alone)
    {
        for (int pass = 0; pass < 3; pass++) await alone.Loop.CallAsync((_, _) => 0).WaitAsync(TestWait.Long);
    }
}
