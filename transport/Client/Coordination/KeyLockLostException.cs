namespace DEngine;

/// <summary>
/// The exception that is thrown when a lock, a leadership or a place in the queue for one is lost, because its lease ended or its key was deleted. The caller
/// does not hold it, and can try to acquire it again.
/// </summary>
public sealed class KeyLockLostException(string message) : DEngineException(ErrorCodes.LockLost, message);
