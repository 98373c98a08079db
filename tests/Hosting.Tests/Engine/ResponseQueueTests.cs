using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Network.Service;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>Callers whose responses are completed in one pass share threads, and must not be affected by that.</summary>
public sealed class ResponseQueueTests
{
    private static readonly AsyncLocal<int> Identity = new();

    [Fact]
    public async Task A_long_read_does_not_delay_other_responses()
    {
        var queue = new ResponseQueue();
        var second = new TaskCompletionSource();
        var first = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        queue.Add(new TestResponse(() => first.SetResult(second.Task.Wait(EngineCluster.WaitLimit))));
        queue.Add(new TestResponse(second.SetResult));
        queue.Flush();
        Assert.True(await first.Task);
    }

    [Fact]
    public async Task A_caller_without_a_context_of_its_own_does_not_get_that_of_the_one_before()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1, new EngineServices { RequestTimeout = EngineCluster.WaitLimit });
        IKeyValueClient client = (await cluster.WaitForLeaderAsync()).Client;
        int[] found = await Task.Run(() =>
        {
            using (ExecutionContext.SuppressFlow()) return Task.WhenAll(Enumerable.Range(1, 500).Select(PutAsync));
        });
        Assert.Equal([0], found.Distinct());

        async Task<int> PutAsync(int caller)
        {
            await client.PutAsync("key"u8.ToArray(), default);
            int before = Identity.Value;
            Identity.Value = caller;
            return before;
        }
    }

    [Fact]
    public async Task A_response_does_not_wait_for_the_capture_that_follows_its_command()
    {
        using var machine = new WaitingMachine();
        await using var cluster = new EngineCluster(1, options => options.Snapshot.MaxLogEntriesBeforeSnapshot = 20)
        {
            StateMachines = { ["own"] = () => machine },
        };
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        while (!machine.WasCompleted.Task.IsCompleted)
        {
            await engine.StateMachine<WaitingMachine>().ProposeBytesAsync(new byte[1]);
            machine.OnResponded();
        }

        Assert.True(await machine.WasCompleted.Task);
    }

    private sealed class TestResponse(Action caller) : IDecidedResponse
    {
        public void Run() => caller();
    }

    /// <summary>A state machine whose first capture after a command waits until the caller of the last command has its response.</summary>
    private sealed class WaitingMachine : IStateMachine, IStateCapture
    {
        private int _applied;
        private int _responded;

        public TaskCompletionSource<bool> WasCompleted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnResponded() => Interlocked.Increment(ref _responded);

        public IStateCapture Capture()
        {
            if (_applied > 0 && !WasCompleted.Task.IsCompleted)
                WasCompleted.SetResult(SpinWait.SpinUntil(() => Volatile.Read(ref _responded) == _applied, EngineCluster.WaitLimit));
            return this;
        }

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => _applied++;

        public bool WriteNext(IBufferWriter<byte> output) => false;

        public void Dispose()
        {
        }

        public void Publish(long appliedIndex)
        {
        }

        public IStateRestore BeginRestore() => throw new InvalidOperationException("This node has no snapshot.");

        public void Restore(IStateRestore restore, long appliedIndex) => throw new InvalidOperationException("This node has no snapshot.");
    }
}
