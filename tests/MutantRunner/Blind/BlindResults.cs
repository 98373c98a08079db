using System.Text.Json;

namespace DEngine.Mutants.Blind;

/// <summary>All results of a run of the blind set. They are kept, since sorting out by hand comes after the run.</summary>
/// <param name="Set">Which changes.</param>
/// <param name="Seeds">That have been run, from 1 on.</param>
/// <param name="Changes">In the order in which they were drawn.</param>
/// <param name="HasOtherKinds">They are of <see cref="OtherKinds"/>.</param>
internal sealed record BlindResults(int Set, int Seeds, BlindResult[] Changes, bool HasOtherKinds)
{
    private const string FileName = "artifacts/blind.json";

    /// <exception cref="MutantException">There has been no run.</exception>
    public static BlindResults Load(string root) => File.Exists(Path.Combine(root, FileName))
        ? JsonSerializer.Deserialize<BlindResults>(File.ReadAllText(Path.Combine(root, FileName)))!
        : throw new MutantException($"{FileName} does not exist: run --blind first");

    public void Save(string root)
    {
        string path = Path.Combine(root, FileName);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, JsonSerializer.Serialize(this));
    }
}
