namespace DEngine.Core.StateMachine.Durable;

/// <summary>
/// A durable state machine that writes each change twice: to its own log first, and to its main file later. Such a state machine needs disk space for changes
/// that it has already published, and also to delete data (D7).
/// </summary>
internal interface IDeferredWrites
{
    /// <summary>Gets the number of bytes by which the files will still grow for published changes. The node does not count them as free. Thread-safe.</summary>
    long PendingBytes { get; }

    /// <summary>
    /// Gets whether the changes so far should be published now, because disk space is low, and only published changes can release their space in that
    /// log.
    /// </summary>
    bool WantsPublish { get; }
}
