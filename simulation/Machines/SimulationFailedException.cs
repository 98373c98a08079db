using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Machines;

/// <summary>
/// The exception that is thrown when a simulated run fails. The message contains the seed, the reason and a scenario (a run in text form) that reproduces the
/// failure. If the state machine, the model (your checks) or the workload (your command generator) threw an exception, that is the inner exception.
/// </summary>
public sealed class SimulationFailedException : Exception
{
    internal SimulationFailedException(RunResult run, string scenario, string page, string? unmetLine = null)
        : base(
            $"The simulation failed with seed {run.Seed}.\n{unmetLine ?? run.Describe()}"
                + (scenario.Length == 0 ? "" : $"\n\nTo reproduce the failure, pass this scenario to MachineSimulation.Replay:\n\n{scenario}"),
            run.Cause) =>
        (Run, Scenario, Page) = (run, scenario, page);

    /// <summary>Gets the result of the run that failed, before the simulator shortened it to a <see cref="Scenario"/>.</summary>
    public RunResult Run { get; }

    /// <summary>
    /// Gets a shorter run that fails in the same way, as text to pass to <see cref="MachineSimulation.Replay"/>. It is empty if the seed did not fail when it
    /// was rerun, or if the workload (the function that generates commands) threw an exception.
    /// </summary>
    public string Scenario { get; }

    /// <summary>
    /// Gets a self-contained HTML report of the shortened failing run (<see cref="Scenario"/>), or of the original run if there is no shortened one. Save it as
    /// a file to view it.
    /// </summary>
    public string Page { get; }
}
