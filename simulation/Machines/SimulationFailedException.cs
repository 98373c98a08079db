using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Machines;

/// <summary>
/// A simulated run has failed. The message has the seed, the reason and the scenario. If the state machine, the model or the workload has thrown an exception,
/// that is the inner exception.
/// </summary>
public sealed class SimulationFailedException : Exception
{
    internal SimulationFailedException(RunResult run, string scenario, string page, string? unmetLine = null)
        : base($"Seed {run.Seed}: {unmetLine ?? run.Describe()}\n\n{scenario}", run.Cause) =>
        (Run, Scenario, Page) = (run, scenario, page);

    /// <summary>The run that has failed first.</summary>
    public RunResult Run { get; }

    /// <summary>
    /// A shorter run that fails in the same way, for <see cref="MachineSimulation.Replay"/>. Empty: the seed has not failed a second time, or the
    /// workload has thrown.
    /// </summary>
    public string Scenario { get; }

    /// <summary>That run as one HTML page.</summary>
    public string Page { get; }
}
