namespace DEngine;

/// <summary>How a call to the outside world has ended.</summary>
/// <remarks>The numbers are in the log.</remarks>
public enum CallOutcome
{
    /// <summary>Its handler has returned an answer.</summary>
    Answered = 0,

    /// <summary>Its handler has said that it failed for good, by a <c>CallFailedException</c>.</summary>
    Failed = 1,

    /// <summary>It was given up, at its deadline or by an operator. It may have happened all the same.</summary>
    Unknown = 2,
}
