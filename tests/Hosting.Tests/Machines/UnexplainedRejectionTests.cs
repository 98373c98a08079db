using DEngine.Core.StateMachine;
using DEngine.StateMachines;

namespace DEngine.Hosting.Tests.Machines;

/// <summary>
/// A leader of a release before 0.5 gives no cause when it rejects a command. These tests get such a rejection by sending the command with a
/// fence that does not match the leader's term.
/// </summary>
public sealed class UnexplainedRejectionTests
{
    private const long ClosedFence = long.MaxValue;

    private static readonly EngineServices Services = new() { StateMachines = { ["machine"] = () => new Machine(), ["service"] = () => new Service() } };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_caller_gets_the_cause_if_this_node_finds_one_and_otherwise_the_rejection(bool isService)
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1, Services);
        EmbeddedEngine engine = await cluster.WaitForLeaderAsync();
        Assert.Equal(1, await PadAsync(width: 1, fence: 0));
        await Assert.ThrowsAsync<NoLeaderException>(() => PadAsync(width: 1, ClosedFence));

        // Running out of memory halts a state machine.
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => PadAsync(int.MaxValue, fence: 0));

        await Assert.ThrowsAsync<StateMachineHaltedException>(() => PadAsync(width: 1, ClosedFence));

        async Task<int> PadAsync(int width, long fence) => isService
            ? await EmbeddedServiceChannel.ClientOf(engine.Parts.Gateway, "service", json: null, fence).SendAsync(new Pad(width))
            : await engine.Parts.Machines.Of<Machine>(name: null, fence).ProposeAsync(new Pad(width));
    }

    internal sealed record Pad(int Width) : ICommand<int>;

    private sealed class Machine() : JsonStateMachine<int, Pad, int>(0)
    {
        protected override (int, int) Apply(int state, Pad command, ApplyContext context) => (state, "".PadLeft(command.Width).Length);
    }

    private sealed class Service : ReplicatedService<int>
    {
        public Service()
            : base(0) => AddCommand<Pad, int>(static (state, pad, _) => (state, "".PadLeft(pad.Width).Length));
    }
}
