namespace DEngine.Simulation.Checking.Histories;

/// <summary>The exception that is thrown when a line of a history file is invalid.</summary>
/// <param name="lineNumber">The number of the invalid line, starting at 1.</param>
/// <param name="reason">A description of what is wrong with the line.</param>
public sealed class HistoryFormatException(int lineNumber, string reason) : FormatException($"line {lineNumber}: {reason}")
{
    /// <summary>Gets the number of the invalid line, starting at 1.</summary>
    public int LineNumber { get; } = lineNumber;

    /// <summary>Gets a description of what is wrong, without the line number.</summary>
    public string Reason { get; } = reason;
}
