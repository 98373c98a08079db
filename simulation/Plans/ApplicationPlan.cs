namespace DEngine.Simulation.Plans;

/// <summary>How the application's code behaves in a run. The default turns every variation off, so older scenarios replay unchanged.</summary>
/// <param name="SlowCallMax">The longest time that one call of a state machine takes. If it is zero, nodes have no clock for timing such calls.</param>
/// <param name="HostsFollowTenure">Whether leader services, event handlers and external calls run only during a tenure, and not for a whole term.</param>
/// <param name="FormsSeed">
/// Selects the <see cref="Machines.MachineForms"/>, the ways in which the simulator's own state machines use the engine's interfaces. Zero selects the
/// fixed defaults.
/// </param>
/// <param name="PaddingBytes">How many bytes a hand-written state machine adds to its snapshots.</param>
internal readonly record struct ApplicationPlan(TimeSpan SlowCallMax, bool HostsFollowTenure, int FormsSeed, int PaddingBytes)
{
    /// <summary>The first version of a <see cref="Machines.CustomMachine"/> that keeps its state in its own files, or zero if no version does.</summary>
    public int DurableFrom { get; init; }

    /// <summary>Whether the cluster is restored from one with small disks, whose state machines gave no long replies. It must run the same code.</summary>
    public bool ComesFromSmallDisks { get; init; }

    /// <summary>
    /// The chance, in percent, that a durable state machine's files are corrupted before a startup, and the chance that one of the process's writes to them
    /// fails.
    /// </summary>
    public int FileFaultPercent { get; init; }

    /// <summary>
    /// The chance, in percent, that a client proposes a batch. It applies to the simulator's custom state machines, whose commands have one byte each, so a
    /// longer proposal stands for a batch.
    /// </summary>
    public int BatchPercent { get; init; }

    /// <summary>The chance, in percent, that a command through a node's session is fenced to the node's term, and the chance that it is canceled.</summary>
    public int HostCallPercent { get; init; }

    /// <summary>Whether a second custom state machine gets a share of the commands. A run with a service has none.</summary>
    public SecondMachine SecondMachine { get; init; }

    /// <summary>How many threads on each node run transactions, if the state machine is a <see cref="Machines.Transactions.RowDatabase"/>.</summary>
    public int DatabaseCallers { get; init; }

    /// <summary>Whether the database runs its commands on a thread of its own. That needs a <see cref="DurableFrom"/> of 1.</summary>
    public bool HasDatabaseThread { get; init; }

    /// <summary>
    /// The chance, in percent, that a command on that thread is slow or endless. If it is above zero, the thread also lags and hangs, and an operator cancels
    /// commands at random.
    /// </summary>
    public int SlowWritePercent { get; init; }

    /// <summary>The time after which a node asks the cluster to cancel a command on that thread, or zero if there is no limit.</summary>
    public TimeSpan WriteTimeLimit { get; init; }

    public bool HasDurableMachine => DurableFrom > 0 || SecondMachine == SecondMachine.Durable;
}

/// <summary>The kind of a run's second custom state machine, which is always a <see cref="Machines.Ledger"/>.</summary>
internal enum SecondMachine
{
    No,
    Yes,
    Durable,
}
