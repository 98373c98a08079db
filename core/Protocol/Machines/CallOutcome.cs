namespace DEngine;

/// <summary>Specifies how an external call ended.</summary>
/// <remarks>The numeric values are stored in the log, and must never change.</remarks>
public enum CallOutcome
{
    /// <summary>The call's handler returned a response.</summary>
    Answered = 0,

    /// <summary>The call's handler reported a permanent failure by throwing <c>CallFailedException</c>.</summary>
    Failed = 1,

    /// <summary>The call was abandoned at its deadline or by an operator. It may still have taken effect in the external system.</summary>
    Unknown = 2,
}
