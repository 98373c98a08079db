using System.Collections.Concurrent;
using System.Collections.Immutable;

namespace DEngine.Hosting.Tests.Services;

/// <summary>The leader parses a command's JSON on the thread pool before it proposes the command.</summary>
public sealed class CommandCheckTests
{
    private static readonly EngineServices Services = new() { StateMachines = { ["list"] = () => new Numbers() } };

    /// <summary>Maps a command's label to the action that its constructor runs on the current thread.</summary>
    private static readonly ConcurrentDictionary<string, Action> OnParsed = new();

    private static bool IsOnLoop => Thread.CurrentThread.Name?.StartsWith("dengine-loop", StringComparison.Ordinal) == true;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_loop_parses_a_command_once_and_a_callers_commands_keep_their_order(bool isForwarded)
    {
        const int Commands = 100, Nodes = 3;
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(Nodes, Services, static options =>
            (options.Election.ElectionTimeoutMinMs, options.Election.ElectionTimeoutMaxMs, options.Replication.HeartbeatIntervalMs) = (3000, 4000, 1000));
        EmbeddedEngine leader = await cluster.WaitForLeaderAsync();
        IServiceClient service = (isForwarded ? cluster[(leader.NodeId % Nodes) + 1] : leader).Service("list");
        await service.SendAsync(new Append("first", -1));
        (string label, int parsedOnLoops) = ($"counted {isForwarded}", 0);
        OnParsed[label] = () => Interlocked.Add(ref parsedOnLoops, IsOnLoop ? 1 : 0);

        Task<int>[] sent = [.. Enumerable.Range(0, Commands).Select(number => service.SendAsync(new Append(label, number)).AsTask())];

        Assert.Equal(Enumerable.Range(2, Commands), await Task.WhenAll(sent));
        Assert.InRange(Volatile.Read(ref parsedOnLoops), Commands, Nodes * Commands);
    }

    [Fact]
    public async Task A_check_that_hangs_on_the_thread_pool_blocks_no_command()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1, Services);
        EmbeddedEngine leader = await cluster.WaitForLeaderAsync();
        var released = new TaskCompletionSource();
        var command = new Append("hanging", 1);
        int caller = Environment.CurrentManagedThreadId;
        bool hasSent = false;
        OnParsed["hanging"] = () =>
        {
            if (!IsOnLoop && (Volatile.Read(ref hasSent) || Environment.CurrentManagedThreadId != caller)) released.Task.Wait();
        };

        try
        {
            ValueTask<int> sending = leader.Service("list").SendAsync(command);
            Volatile.Write(ref hasSent, true);
            await leader.Client.PutAsync("behind", "1");
            Assert.Equal(1, await sending);
            Assert.Equal(2, await leader.Service("list").SendAsync(new Append("next", 2)));
        }
        finally
        {
            released.SetResult();
        }
    }

    [Fact]
    public async Task A_command_that_can_be_read_only_in_its_callers_context_is_rejected_and_halts_nothing()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1, Services);
        IServiceClient service = (await cluster.WaitForLeaderAsync()).Service("list");
        var command = new Append("ambient", 1);
        var tenant = new AsyncLocal<string> { Value = "shop" };
        OnParsed[command.Label] = () => Assert.NotNull(tenant.Value);

        await Assert.ThrowsAsync<InvalidRequestException>(async () => await service.SendAsync(command));

        Assert.Equal(1, await service.SendAsync(new Append("next", 2)));
    }

    internal sealed record Append(string Label, int Number) : ICommand<int>
    {
        public string Label { get; init; } = Parsed(Label);

        private static string Parsed(string label)
        {
            OnParsed.GetValueOrDefault(label)?.Invoke();
            return label;
        }
    }

    private sealed class Numbers : ReplicatedService<ImmutableList<int>>
    {
        public Numbers()
            : base([]) => AddCommand<Append, int>(static (numbers, append, _) => (numbers.Add(append.Number), numbers.Count + 1));
    }
}
