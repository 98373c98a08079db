namespace DEngine.Runtime.Threads;

/// <summary>Where the waiter at a gate sleeps, if not at an event of the gate's own.</summary>
internal interface IAlarm
{
    /// <summary>Sleeps until <see cref="Set"/>, at most that long; may return early. Always the same thread.</summary>
    void Wait(TimeSpan time);

    /// <summary>Ends the present or the next wait. Any thread.</summary>
    void Set();
}
