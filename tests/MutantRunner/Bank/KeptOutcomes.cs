using System.Text.Json;

namespace DEngine.Mutants.Bank;

/// <summary>What a run of the whole bank has come to so far. It takes half an hour, so one that was ended can go on. One thread at a time.</summary>
internal sealed class KeptOutcomes
{
    private readonly string _path;
    private readonly Dictionary<string, Outcome> _outcomes = [];

    /// <param name="root">Of the tree.</param>
    /// <param name="resumes">False: what an earlier run has left is replaced.</param>
    public KeptOutcomes(string root, bool resumes)
    {
        // What was found in another commit says nothing of this one.
        string commit = Tool.Run("git", ["rev-parse", "--short", "HEAD"], root, TimeSpan.FromMinutes(1)).Output.Trim();
        _path = Path.Combine(root, $"artifacts/mutants-{commit}.json");
        if (resumes && File.Exists(_path)) _outcomes = JsonSerializer.Deserialize<Dictionary<string, Outcome>>(File.ReadAllText(_path))!;
    }

    /// <summary>Null: it has to be tried, also if it has survived and its file does not say why.</summary>
    public Outcome? Find(Mutant mutant) =>
        _outcomes.TryGetValue(mutant.FileName, out Outcome? kept) && (kept.IsFound || (kept.Checker.Length == 0 && mutant.Survives.Length > 0)) ? kept : null;

    public void Keep(Mutant mutant, Outcome outcome)
    {
        _outcomes[mutant.FileName] = outcome;
        Directory.CreateDirectory(Path.GetDirectoryName(_path)!);
        File.WriteAllText(_path, JsonSerializer.Serialize(_outcomes));
    }
}
