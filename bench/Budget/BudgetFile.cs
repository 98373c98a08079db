using System.Text.Json;

namespace DEngine.Bench.Budget;

/// <summary>Reads bench/allocation-budget.json, which lists the bytes that one run of each workload may allocate.</summary>
internal static class BudgetFile
{
    private const string Name = "bench/allocation-budget.json";

    /// <summary>Finds the file in the source tree from which this program was built. A copy next to the binary could be outdated.</summary>
    public static string Find()
    {
        for (DirectoryInfo? directory = new(AppContext.BaseDirectory); directory is not null; directory = directory.Parent)
        {
            string path = Path.Combine(directory.FullName, Name);
            if (File.Exists(path)) return path;
        }

        throw new FileNotFoundException(
            $"{Name} is not in any parent directory of {AppContext.BaseDirectory}. Run the command from a clone, or specify the file.");
    }

    public static Dictionary<string, double> Read(string path) =>
        JsonSerializer.Deserialize<Dictionary<string, double>>(File.ReadAllText(path)) ?? [];
}
