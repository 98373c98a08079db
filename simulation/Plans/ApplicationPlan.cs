namespace DEngine.Simulation.Plans;

/// <summary>How the application's code behaves in a run. The default turns every variation off, so older scenarios replay unchanged.</summary>
/// <param name="SlowCallMax">The longest time that one call of a state machine takes. Zero: nodes have no clock for timing such calls.</param>
/// <param name="HostsFollowTenure">Whether leader services, event handlers and external calls run only during a tenure, and not for a whole term.</param>
/// <param name="FormsSeed">Selects the <see cref="Machines.MachineForms"/> of the simulator's own state machines. Zero: the fixed default forms.</param>
/// <param name="PaddingBytes">How many bytes a hand-written state machine adds to its snapshots.</param>
internal readonly record struct ApplicationPlan(TimeSpan SlowCallMax, bool HostsFollowTenure, int FormsSeed, int PaddingBytes)
{
    /// <summary>The first version of a <see cref="Machines.Meter"/> that keeps its state in its own files. Zero: no version does.</summary>
    public int DurableFrom { get; init; }

    /// <summary>The chance, in percent, that those files are harmed before a start, and the chance that one of the process's writes to them fails.</summary>
    public int FileFaultPercent { get; init; }

    /// <summary>
    /// The chance, in percent, that a client proposes a batch. It applies to the simulator's custom state machines, whose commands have one byte each, so a
    /// longer proposal stands for a batch.
    /// </summary>
    public int BatchPercent { get; init; }
}
