using System.Diagnostics;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.CommandLine;

/// <summary>The exit code and output of one command.</summary>
internal sealed record Session(int ExitCode, string Out, string Error)
{
    public static Task<Session> Run(params string[] arguments) => RunWith(arguments, endpoints: null);

    /// <summary>Runs a command with DENGINE_ENDPOINTS set, optionally as if at a terminal.</summary>
    public static async Task<Session> RunWith(string[] arguments, string? endpoints, bool isScreen = false, byte[]? input = null)
    {
        if (RealNode.IsNative && !isScreen) return await RunProgramAsync(arguments, endpoints, input ?? []);
        using StringWriter output = new();
        using StringWriter error = new();
        Terminal terminal = Terminal.Of(output, isScreen, error, isScreen) with
        {
            Variable = name => name == "DENGINE_ENDPOINTS" ? endpoints : null,
            In = new MemoryStream(input ?? []),
        };
        int exitCode = await DEngineCommandLine.RunAsync(arguments, terminal).WaitAsync(TimeSpan.FromMinutes(2));
        return new Session(exitCode, output.ToString(), error.ToString());
    }

    /// <summary>Runs the native executable, because only it shows what its compiler has trimmed. It starts fast enough for that.</summary>
    private static async Task<Session> RunProgramAsync(string[] arguments, string? endpoints, byte[] input)
    {
        ProcessStartInfo start = new(RealNode.Executable, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (string name in start.Environment.Keys.Where(static name => name.StartsWith("DENGINE_", StringComparison.Ordinal)).ToArray())
            start.Environment.Remove(name);
        if (endpoints is not null) start.Environment["DENGINE_ENDPOINTS"] = endpoints;
        using Process program = Process.Start(start)!;
        try
        {
            Task<string> output = program.StandardOutput.ReadToEndAsync(), error = program.StandardError.ReadToEndAsync();
            await Task.WhenAll(FeedAsync(program.StandardInput.BaseStream, input), program.WaitForExitAsync()).WaitAsync(TimeSpan.FromMinutes(2));
            return new Session(program.ExitCode, await output, await error);
        }
        finally
        {
            program.Kill();
        }
    }

    private static async Task FeedAsync(Stream pipe, byte[] input)
    {
        try
        {
            await using (pipe) await pipe.WriteAsync(input);
        }
        catch (IOException)
        {
            // The command has ended without reading all of it.
        }
    }
}
