namespace DEngine.Simulation.Contents;

/// <summary>Counts, for each pair of conditions, the number of runs in which both occurred.</summary>
/// <param name="title">The heading of the table.</param>
/// <param name="rows">The conditions. A condition occurred in a run if the run's count for its quantity is at least the given minimum.</param>
internal sealed class PairTable(string title, (string Name, Quantity Quantity, int Least)[] rows)
{
    private readonly int[,] _runs = new int[rows.Length, rows.Length];

    public IEnumerable<string> Missing =>
        from one in Enumerable.Range(0, rows.Length)
        from other in Enumerable.Range(0, one)
        where _runs[one, other] == 0
        select $"{rows[one].Name} and {rows[other].Name}";

    public void Add(RunCoverage run)
    {
        int[] had = [.. Enumerable.Range(0, rows.Length).Where(row => run[rows[row].Quantity] >= rows[row].Least)];
        foreach (int one in had)
        {
            foreach (int other in had) _runs[one, other]++;
        }
    }

    public void Write(TextWriter output)
    {
        output.WriteLine($"\n{title,-18}{string.Concat(rows.Select((_, column) => $"{column + 1,6}"))}");
        for (int row = 0; row < rows.Length; row++)
            output.WriteLine($"{row + 1,2} {rows[row].Name,-15}{string.Concat(Enumerable.Range(0, row + 1).Select(column => $"{_runs[row, column],6}"))}");
    }
}
