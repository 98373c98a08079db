namespace DEngine;

/// <summary>A lock, a leadership or a place in the queue for one has ended with its lease or its key. The caller does not hold it, and may ask again.</summary>
public sealed class KeyLockLostException(string message) : DEngineException(ErrorCodes.LockLost, message);
