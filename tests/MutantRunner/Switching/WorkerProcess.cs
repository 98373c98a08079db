using System.Diagnostics;

namespace DEngine.Mutants.Switching;

/// <summary>
/// The runner's side of a <see cref="Worker"/>. A process that exits or hangs fails its seed, and the next seed gets a new process. Not thread-safe.
/// </summary>
internal sealed class WorkerProcess(IEnumerable<string> directories) : IDisposable
{
    private static readonly TimeSpan SeedLimit = TimeSpan.FromMinutes(1);

    private Process? _process;

    /// <returns>Why the seed fails with that switch on; empty if it passes.</returns>
    public string Run(int number, int seed)
    {
        if (_process is { HasExited: true }) Dispose();
        _process ??= Start();
        _process.StandardInput.WriteLine(FormattableString.Invariant($"{number} {seed}"));
        Task<string?> response = _process.StandardOutput.ReadLineAsync();
        bool isLate = !response.Wait(SeedLimit);
        if (!isLate && response.Result is { } text) return text;
        Dispose();
        return isLate ? "HANG the seed does not end" : "CRASH the process has ended";
    }

    public void Dispose()
    {
        _process?.Kill(entireProcessTree: true);
        _process?.Dispose();
        _process = null;
    }

    private Process Start()
    {
        var start = new ProcessStartInfo("dotnet", ["exec", typeof(Worker).Assembly.Location, Worker.CommandName, .. directories])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        Tool.LimitMemory(start);
        Process process = Process.Start(start) ?? throw new MutantException("the worker does not start");
        process.BeginErrorReadLine();
        return process;
    }
}
