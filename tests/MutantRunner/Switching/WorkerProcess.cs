using System.Diagnostics;
using System.Text.Json;

namespace DEngine.Mutants.Switching;

/// <summary>The runner's end of a <see cref="Worker"/>. A process that ends or hangs fails its job, and the next job gets a new one. One thread.</summary>
internal sealed class WorkerProcess(IEnumerable<string> directories) : IDisposable
{
    public const string Hangs = "HANG it does not end";

    /// <summary>For a worker to start, and to say by itself that a job is overdue.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(30);

    private Process? _process;

    public string[] ListTests() =>
        JsonSerializer.Deserialize<string[]>(Ask("", Grace * 10, out _) ?? throw new MutantException("the worker does not list the tests"))!;

    public JobResult Do(Job job)
    {
        JobResult result = DoOnce(job);
        if (!result.IsFailure || job.On.Length > 0) return result;

        // An earlier change may have spoiled what is static.
        Dispose();
        return DoOnce(job);
    }

    public void Dispose()
    {
        _process?.Kill(entireProcessTree: true);
        _process?.Dispose();
        _process = null;
    }

    private JobResult DoOnce(Job job) => Ask(JsonSerializer.Serialize(job), job.Limit + Grace, out bool isLate) is { } answer
        ? JsonSerializer.Deserialize<JobResult>(answer)!
        : new JobResult(isLate ? Hangs : "CRASH the process has ended");

    private string? Ask(string line, TimeSpan limit, out bool isLate)
    {
        if (_process is { HasExited: true }) Dispose();
        _process ??= Start();
        _process.StandardInput.WriteLine(line);
        Task<string?> answer = _process.StandardOutput.ReadLineAsync();
        isLate = !answer.Wait(limit);
        if (!isLate && answer.Result is { } text) return text;
        Dispose();
        return null;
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
