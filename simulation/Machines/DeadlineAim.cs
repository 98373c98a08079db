namespace DEngine.Simulation.Machines;

/// <summary>Specifies when a command or a query is applied, relative to the deadline of a pending timer or external call.</summary>
internal enum DeadlineAim
{
    None,

    /// <summary>One millisecond before the deadline.</summary>
    Before,
    At,

    /// <summary>One millisecond after the deadline, when the timer has not fired yet or the call has not been timed out yet.</summary>
    After,
}
