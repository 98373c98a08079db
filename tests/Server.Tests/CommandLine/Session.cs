using DEngine.Server.CommandLine;

namespace DEngine.Server.Tests.CommandLine;

/// <summary>What one command said.</summary>
internal sealed record Session(int ExitCode, string Out, string Error)
{
    public static Task<Session> Run(params string[] arguments) => RunWith(arguments, endpoints: null);

    /// <summary>Runs with DENGINE_ENDPOINTS set, and perhaps as at a terminal.</summary>
    public static async Task<Session> RunWith(string[] arguments, string? endpoints, bool isScreen = false, byte[]? input = null)
    {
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
}
