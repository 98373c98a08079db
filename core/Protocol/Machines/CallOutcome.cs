namespace DEngine;

/// <summary>Specifies how an external call ended.</summary>
/// <remarks>The numeric values are stored in the log, and must never change.</remarks>
public enum CallOutcome
{
    /// <summary>The <c>ICallHandler</c> that made the external call returned a response.</summary>
    Answered = 0,

    /// <summary>The <c>ICallHandler</c> that made the external call reported a permanent failure by throwing <c>CallFailedException</c>.</summary>
    Failed = 1,

    /// <summary>
    /// The external call timed out (<c>GiveUpAfter</c>), or an operator gave up on it. It may still have taken effect in the external system.
    /// </summary>
    Unknown = 2,
}
