namespace DEngine.Simulation.Machines;

/// <summary>Where a command or a query lands, seen from the deadline of a timer or a call that is pending.</summary>
internal enum DeadlineAim
{
    None,

    /// <summary>One millisecond before it.</summary>
    Before,
    At,

    /// <summary>One millisecond after it, when the timer has not fired yet, or the call is not given up yet.</summary>
    After,
}
