using DEngine.Core.StateMachine;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Tests.Machines;

public sealed class ReplayTests
{
    private readonly MachineSimulation _simulation = MachineSimulation.Of(() => new Sum(), dice => dice.Next(50));

    /// <summary>The log accepts one entry for each round trip, and members retry their control commands more often than that.</summary>
    [Fact]
    public void Comparing_replicas_does_not_crowd_commands_out_of_a_slow_log() => _simulation.Replay("""
        nodes 5, own-machine application, forming yes, counters 1
        election 130ms..200ms, heartbeat 34ms, lease 40ms
        append-entries 1, inflight 1, digest-interval 30ms, delay 40ms..50ms, keeps-order yes
        until somebody leads
        wait 3s
        repeat x20
            c0 add count0 proposing json 1 via n1
            until c0 ok within 2s
        end
        """);

    [Fact]
    public void A_failed_replay_names_the_line_whose_expectation_is_not_met()
    {
        var failed = Assert.Throws<SimulationFailedException>(() => _simulation.Replay("own-machine application\nelect n1\nexpect n2 leads"));
        Assert.Contains("scenario:3", failed.Message, StringComparison.Ordinal);
    }

    private sealed class Sum() : JsonStateMachine<int, int, int>(0, version: 1)
    {
        protected override (int, int) Apply(int sum, int more, ApplyContext context) => (sum + more, sum + more);
    }
}
