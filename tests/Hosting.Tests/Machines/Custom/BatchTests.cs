using System.Buffers;
using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;
using DEngine.Hosting.Tests.Machines.Durable;
using DEngine.Protocol.Services;
using DEngine.Tests.Durable;
using Jobs;

namespace DEngine.Hosting.Tests.Machines.Custom;

/// <summary>A batch is one log entry, which is applied, rejected or skipped as a unit.</summary>
public sealed class BatchTests
{
    [Fact]
    public async Task A_batch_is_applied_in_order_through_any_node_and_each_command_gets_its_reply()
    {
        await using EngineCluster cluster = await StartAsync(3);
        await cluster.Any.Client.Auth.AddUserAsync("root", "a long password");
        await cluster.Any.Client.Auth.GrantRoleAsync("root", "root");
        await cluster.Any.Client.Auth.EnableAsync();
        HashSet<string> ids = [];
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            string[] replies = await SendAsync(engine, "first", "", "context", "context");
            Assert.Equal(["first", ""], replies[..2]);
            (string[] third, string[] fourth) = (replies[2].Split(' '), replies[3].Split(' '));
            Assert.Equal((third[0], "2", "3"), (fourth[0], third[1], fourth[1]));
            ids.UnionWith([third[2], fourth[2]]);
        }

        Assert.Equal(6, ids.Count);
        foreach (EmbeddedEngine engine in cluster.Running) Assert.Equal(12, await CountAsync(engine));
    }

    [Fact]
    public async Task A_batch_that_breaks_a_rule_is_rejected_entirely()
    {
        await using EngineCluster cluster = await StartAsync(1);
        int bytesMax = cluster.OptionsOf(1).Limits.MaxValueBytes;
        await AssertRejectedAsync("is empty");
        await AssertRejectedAsync("129 commands", [.. Enumerable.Repeat("a", 129)]);
        await AssertRejectedAsync("max_value_bytes", "a", new string('b', bytesMax - 8));
        await AssertRejectedAsync("position 1", "a", "invalid", "b");
        var ofService = await Assert.ThrowsAsync<InvalidRequestException>(
            async () => await cluster.Any.StateMachine<JobQueue>().ProposeBatchAsync([new byte[1]]));
        Assert.Contains("does not accept batches", ofService.Message, StringComparison.Ordinal);
        Assert.Equal(128, (await SendAsync(cluster.Any, [.. Enumerable.Repeat("a", 128)])).Length);

        cluster.StateMachines["echo"] = () => new Echo(version: 2);
        await cluster.RestartAsync(1);
        await AssertRejectedAsync("needs version 2", "a", "new", "b");
        Assert.Equal(128, await CountAsync(cluster.Any));

        async Task AssertRejectedAsync(string part, params string[] commands) => Assert.Contains(
            part, (await Assert.ThrowsAsync<InvalidRequestException>(() => SendAsync(cluster.Any, commands))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_batch_whose_replies_exceed_the_limit_is_applied_and_the_error_reports_that()
    {
        await using EngineCluster cluster = await StartAsync(3);
        string half = new('x', (16 << 10) - 2), largest = new('x', cluster.OptionsOf(1).Limits.MaxValueBytes - 14);
        Assert.Equal([half, half], await SendAsync(cluster.Any, half, half));
        foreach (string[] commands in (string[][])[[half, half + "x"], [largest, "a", "b"]])
        {
            var unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() => SendAsync(cluster.Any, commands));
            Assert.Contains("The batch was applied", unknown.Message, StringComparison.Ordinal);
        }

        foreach (EmbeddedEngine engine in cluster.Running) Assert.Equal(7, await CountAsync(engine));
    }

    [Fact]
    public async Task A_command_that_has_the_bytes_of_a_batch_is_one_command()
    {
        await using EngineCluster cluster = await StartAsync(1);
        byte[] prefix = NamePrefix.Of("echo"), batch = CommandBatch.Encode(prefix, [new byte[1], new byte[1]]).Span.ToArray();
        foreach (byte[] command in (byte[][])[batch, batch[(prefix.Length + 1)..]])
            Assert.Equal(command, (await cluster.Any.StateMachine<Echo>().ProposeBytesAsync(command)).ToArray());
    }

    [Fact]
    public async Task A_skip_omits_the_entire_batch_that_halted_a_durable_state_machine()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        var unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(
            async () => await cluster.Any.StateMachine<FileTally>().ProposeBatchAsync(Encode("a", "c", FileTally.Poison, "d")));
        long index = await cluster.HaltedEverywhereAsync();
        Assert.Contains($"position 2 of the batch at entry {index}", unknown.Message, StringComparison.Ordinal);
        StateMachineCommand listed = (await cluster.Any.GetRecentCommandsAsync(TallyCluster.Name))[^1];
        Assert.Equal(("batch of 4", FileTally.Poison, StateMachineCommandOutcome.Halted), (listed.Message, $"{listed.Command}", listed.Outcome));

        // A halted replica keeps the commands that it has not applied, so the checkpoint contains the batch.
        await cluster.CheckpointAsync();
        await cluster.RestartAsync(1);
        await cluster.Any.SkipCommandAsync(TallyCluster.Name, index);
        await cluster.AssertCountsAsync("a=2 b=1");
    }

    [Fact]
    public async Task A_durable_state_machine_does_not_apply_a_batch_again_after_a_restart()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        IReadOnlyList<ReadOnlyMemory<byte>> replies = await cluster.Any.StateMachine<FileTally>().ProposeBatchAsync(Encode("a", "c", "a"));
        Assert.Equal([3, 1, 4], replies.Select(reply => BitConverter.ToInt64(reply.Span)));
        await cluster.RestartAsync(1);
        await cluster.AssertCountsAsync("a=4 b=1 c=1");
        Assert.Equal(0, cluster.Any.Tally().Commands);
    }

    private static async Task<EngineCluster> StartAsync(int nodes)
    {
        var cluster = new EngineCluster(nodes)
        {
            StateMachines = { ["echo"] = () => new Echo(version: 1), ["jobs"] = () => new JobQueue() },
        };
        await cluster.StartAllAsync();
        return cluster;
    }

    private static ReadOnlyMemory<byte>[] Encode(params string[] commands) => [.. commands.Select(command => Encoding.UTF8.GetBytes(command))];

    private static async Task<string[]> SendAsync(EmbeddedEngine engine, params string[] commands) =>
        [.. (await engine.StateMachine<Echo>().ProposeBatchAsync(Encode(commands))).Select(reply => Encoding.UTF8.GetString(reply.Span))];

    private static async Task<int> CountAsync(EmbeddedEngine engine) =>
        await engine.StateMachine<Echo>().ReadAsync(Consistency.Linearizable, echo => echo.Count);

    /// <summary>Replies with the command, or describes the context. A <see cref="Ledger"/> counts the commands.</summary>
    private sealed class Echo(int version) : IVersionedStateMachine
    {
        private readonly Ledger _ledger = new();

        public int Version => version;

        public int Count => _ledger.IntactCount;

        public bool CanApply(ReadOnlySpan<byte> command) => !command.SequenceEqual("invalid"u8);

        public int VersionOf(ReadOnlySpan<byte> command) => command.SequenceEqual("new"u8) ? 2 : 1;

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
        {
            _ledger.Apply(context, BitConverter.GetBytes(1), reply);
            reply.Write(command.SequenceEqual("context"u8) ? Encoding.UTF8.GetBytes($"{context.Index} {context.BatchPosition} {context.NewGuid()}") : command);
        }

        public void Publish(long appliedIndex) => _ledger.Publish(appliedIndex);

        public IStateCapture Capture() => _ledger.Capture();

        public IStateRestore BeginRestore() => _ledger.BeginRestore();

        public void Restore(IStateRestore restore, long appliedIndex) => _ledger.Restore(restore, appliedIndex);
    }
}
