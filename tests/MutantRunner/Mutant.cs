namespace DEngine.Mutants;

/// <summary>A known bug that can be injected into a copy of the tree. Each is a file in tests/mutants.</summary>
internal sealed record Mutant
{
    /// <summary>Letters and a number, and another letter for variants of one bug: <c>E1a</c>.</summary>
    public required string Id { get; init; }

    /// <summary>The rest of the file's name, with spaces.</summary>
    public required string Name { get; init; }

    /// <summary>What went wrong, in a sentence.</summary>
    public required string Bug { get; init; }

    /// <summary>The checker that should detect the bug, and the fault that triggers it.</summary>
    public required string ExpectedChecker { get; init; }

    /// <summary>The system that has had the bug, from the file's <c>seen:</c> line.</summary>
    public required string SeenIn { get; init; }

    /// <summary>The test that must fail, for code that the simulator does not run. If null, the simulator sweeps seeds.</summary>
    public MutantTest? Test { get; init; }

    /// <summary>The edits, of which there is at least one.</summary>
    public required IReadOnlyList<Edit> Edits { get; init; }

    /// <summary>Whether an id such as <c>E1</c> or <c>E1a</c> selects this mutant.</summary>
    public bool IsSelectedBy(string row) =>
        Id == row || (Id.Length == row.Length + 1 && Id.StartsWith(row, StringComparison.Ordinal) && char.IsAsciiLetterLower(Id[^1]));

    /// <summary>The name of the mutant's file in tests/mutants.</summary>
    public string FileName => $"{Id}-{Name.Replace(' ', '-')}.mutant";

    /// <summary>Whether the mutant's file name starts with the prefix.</summary>
    public bool BeginsWith(string prefix) => FileName.StartsWith(prefix, StringComparison.Ordinal);
}

/// <summary>A line <c>test: tests/Hosting.Tests FILTER</c> of a mutant.</summary>
/// <param name="Project">The test project's directory, relative to the root of the tree.</param>
/// <param name="Filter">As for <c>dotnet test --filter</c>: the test's name, or part of it.</param>
internal sealed record MutantTest(string Project, string Filter);
