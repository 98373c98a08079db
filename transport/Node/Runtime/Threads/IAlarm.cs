namespace DEngine.Runtime.Threads;

/// <summary>A sleep and wake-up mechanism that a gate's waiter can use instead of the gate's own event.</summary>
internal interface IAlarm
{
    /// <summary>Sleeps until <see cref="Set"/> is called, for at most the given time. It may return early. Always call it on the same thread.</summary>
    void Wait(TimeSpan time);

    /// <summary>Ends the current or the next wait. Thread-safe.</summary>
    void Set();
}
