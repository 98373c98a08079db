namespace DEngine.Mutants;

/// <summary>The directory tests/mutants.</summary>
internal static class MutantBank
{
    private const string Directory = "tests/mutants";

    /// <summary>Every mutant, in the order of their ids.</summary>
    /// <exception cref="MutantException">One cannot be read, or two have the same id.</exception>
    public static IReadOnlyList<Mutant> Load(string root)
    {
        Mutant[] mutants =
        [
            .. System.IO.Directory.EnumerateFiles(Path.Combine(root, Directory), "*.mutant")
                .Select(path => MutantText.Parse(Path.GetFileName(path), File.ReadAllText(path)))
                .OrderBy(mutant => string.Concat(mutant.Id.TakeWhile(char.IsAsciiLetter)), StringComparer.Ordinal)
                .ThenBy(mutant => NumberOf(mutant.Id))
                .ThenBy(mutant => mutant.Id, StringComparer.Ordinal),
        ];
        foreach (IGrouping<string, Mutant> same in mutants.GroupBy(mutant => mutant.Id).Where(group => group.Count() > 1))
            throw new MutantException($"{same.Count()} mutants are called {same.Key}");
        return mutants;
    }

    /// <summary>Returns why the mutant no longer applies to the tree, as far as the files show, or null if it applies.</summary>
    public static string? WhyStale(Mutant mutant, string root)
    {
        if (mutant.Test is { } test && !System.IO.Directory.Exists(Path.Combine(root, test.Project))) return $"there is no {test.Project}";
        try
        {
            Mutate(mutant, root);
            return null;
        }
        catch (MutantException stale)
        {
            return stale.Message;
        }
    }

    /// <summary>Returns the mutated content of each file that the mutant changes.</summary>
    /// <exception cref="MutantException">The mutant does not apply.</exception>
    public static Dictionary<string, string> Mutate(Mutant mutant, string root)
    {
        var files = new Dictionary<string, string>();
        foreach (Edit edit in mutant.Edits)
        {
            string full = Path.Combine(root, edit.Path);
            if (!files.TryGetValue(edit.Path, out string? content))
            {
                if (!File.Exists(full)) throw new MutantException($"there is no {edit.Path}");
                content = File.ReadAllText(full).ReplaceLineEndings("\n");
            }

            files[edit.Path] = edit.ApplyTo(content);
        }

        return files;
    }

    private static int NumberOf(string id) => int.TryParse(string.Concat(id.Where(char.IsAsciiDigit)), out int number) ? number : 0;
}
