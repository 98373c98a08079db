using System.Text.Json;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Etcd.Clients;

/// <summary>Runs etcdctl with these endpoints. A command is a string of arguments that are separated by spaces.</summary>
internal sealed class Etcdctl(params IEnumerable<string> endpoints)
{
    public Tool Start(string command) =>
        new(Programs.Find("etcdctl")!, [$"--endpoints={string.Join(',', endpoints)}", "--dial-timeout=60s", "--command-timeout=60s", .. command.Split(' ')]);

    /// <returns>The output, with a space for each run of line ends.</returns>
    public async Task<string> RunAsync(string command, string input = "")
    {
        using Tool tool = Start(command);
        await tool.In.WriteAsync(input);
        Assert.True(await tool.EndAsync() == 0, $"{tool}");
        return OneLine(tool.Out);
    }

    /// <summary>Retries a command that is rejected until a node has started or caught up, and returns its output.</summary>
    public async Task<string> RepeatAsync(string command)
    {
        for (DateTime deadline = DateTime.UtcNow + RealCluster.WaitLimit; ; await Task.Delay(200))
        {
            using Tool tool = Start(command);
            if (await tool.EndAsync() == 0) return OneLine(tool.Out);
            Assert.True(DateTime.UtcNow < deadline, $"{tool}");
        }
    }

    public async Task<JsonElement> JsonAsync(string command) => JsonElement.Parse(await RunAsync($"{command} -w json"));

    /// <returns>The error that etcdctl has printed.</returns>
    public async Task<string> FailAsync(string command)
    {
        using Tool tool = Start(command);
        Assert.True(await tool.EndAsync() != 0, $"{tool}");
        return tool.Error;
    }

    /// <returns>The revision.</returns>
    public async Task<long> PutAsync(string key, string value) =>
        (await JsonAsync($"put {key} {value}")).GetProperty("header").GetProperty("revision").GetInt64();

    /// <returns>The lease's id, in hexadecimal.</returns>
    public async Task<string> GrantAsync(int seconds) => (await RunAsync($"lease grant {seconds}")).Split(' ')[1];

    /// <summary>Returns the member id of the only endpoint, in hexadecimal.</summary>
    public async Task<string> MemberIdAsync() => (await RunAsync("endpoint status")).Split(", ")[1];

    public static string OneLine(string text) => string.Join(' ', text.Split('\n', StringSplitOptions.RemoveEmptyEntries));
}
