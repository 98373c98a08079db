using System.Diagnostics.CodeAnalysis;

namespace DEngine;

/// <summary>The exception that is thrown when a SQLite file is rejected before it is imported. Its message lists every reason, and what to do.</summary>
[SuppressMessage("Design", "CA1032", Justification = "Only the import creates it, and always with its reasons.")]
public sealed class SqliteImportException : IOException
{
    internal SqliteImportException(IReadOnlyList<string> problems)
        : base($"Nothing was imported.{string.Concat(problems.Select(static problem => $"{Environment.NewLine}- {problem}"))}") => Problems = problems;

    /// <summary>Gets the reasons, as text for people. Each starts with the path of its file.</summary>
    public IReadOnlyList<string> Problems { get; }
}
