namespace DEngine.Mutants.Blind;

/// <summary>A file of tests/mutants that is written by hand: on each line a name, a space and a reason.</summary>
internal static class Reasons
{
    public static Dictionary<string, string> Load(string root, string file) => File.ReadLines(Path.Combine(root, "tests/mutants", file))
        .Where(line => line.Length > 0 && line[0] != '#').Select(line => line.Split(' ', 2))
        .ToDictionary(words => words[0], words => words.Length > 1 ? words[1] : throw new MutantException($"{file}: {words[0]} has no reason"));
}
