using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using DEngine.Protocol.Messages;

namespace DEngine.PlatformCheck;

/// <summary>
/// Three nodes accept writes while each is killed in turn. Then all are killed together. Every node must have every write, and a backup
/// must be valid.
/// </summary>
/// <param name="command">Runs <c>dengine</c> with the arguments that follow it.</param>
/// <param name="usesFaster">Whether to use FASTER for the log and the state.</param>
/// <param name="usesTls">Whether to use mutual TLS, with certificates that <c>dengine</c> itself generates.</param>
internal sealed class ClusterCheck(string[] command, bool usesFaster, bool usesTls) : IDisposable
{
    private const int WritesOfARound = 120;

    private static readonly TimeSpan WaitLimit = TimeSpan.FromMinutes(3);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-platform-");
    private readonly string[] _addresses = FreeAddresses();
    private readonly Process?[] _nodes = new Process?[3];
    private readonly ConcurrentQueue<string> _output = new();
    private int _writes;

    private string[] TlsArguments => usesTls ? ["--cacert", "certs/ca.pem", "--cert", "certs/client.pem", "--key", "certs/client-key.pem"] : [];

    /// <returns>How many writes were acknowledged.</returns>
    public async Task<int> RunAsync()
    {
        try
        {
            if (usesTls) await RunVerbAsync("certs", "init", "certs");
            await File.WriteAllTextAsync(Path.Combine(_directory.FullName, "node.toml"), Configuration());
            for (int node = 0; node < _nodes.Length; node++) Start(node);
            await WriteAsync();
            for (int node = 0; node < _nodes.Length; node++)
            {
                Kill(node);
                await WriteAsync();
                Start(node);
                await VerifyAsync(node);
            }

            for (int node = 0; node < _nodes.Length; node++) Kill(node);
            for (int node = 0; node < _nodes.Length; node++) Start(node);
            for (int node = 0; node < _nodes.Length; node++) await VerifyAsync(node);
            await RunVerbAsync(["snapshot", "save", "backup.snap", "-e", _addresses[0], "--timeout", "120", .. TlsArguments]);
            await RunVerbAsync("snapshot", "inspect", "backup.snap");
            return _writes;
        }
        catch
        {
            await Console.Error.WriteLineAsync(string.Join('\n', _output.TakeLast(40)));
            throw;
        }
    }

    public void Dispose()
    {
        for (int node = 0; node < _nodes.Length; node++) Kill(node);
        _directory.Delete(recursive: true);
    }

    private static string[] FreeAddresses()
    {
        TcpListener[] listeners = [.. Enumerable.Range(0, 3).Select(_ => new TcpListener(IPAddress.Loopback, 0))];
        Array.ForEach(listeners, listener => listener.Start());
        string[] addresses = [.. listeners.Select(listener => $"{listener.LocalEndpoint}")];
        Array.ForEach(listeners, listener => listener.Dispose());
        return addresses;
    }

    private static string ValueOf(int write) => $"{write}".PadRight(2000, 'v');

    /// <summary>The timeouts suit an emulator, and snapshots are so frequent that a node that was down may need one.</summary>
    private string Configuration() => $$"""
        [cluster]
        initial_cluster = [{{string.Join(", ", _addresses.Select((address, node) => $"{{ id = {node + 1}, address = '{address}' }}"))}}]
        [raft.election]
        election_timeout_min = 2000
        election_timeout_max = 4000
        [raft.snapshot]
        max_log_entries_before_snapshot = 50
        retained_log_entries = 0
        {{(usesFaster ? "[storage]\nlog = 'faster'\nstate_machine = 'faster'" : "")}}
        {{(usesTls ? """
            [tls]
            enable_tls = true
            enable_mtls = true
            certificate_authority_root_path = 'certs/ca.pem'
            server_certificate_path = 'certs/node.pem'
            server_private_key_path = 'certs/node-key.pem'
            """ : "")}}
        """;

    private Process Launch(params string[] arguments)
    {
        ProcessStartInfo start = new(command[0], [.. command[1..], .. arguments])
        {
            WorkingDirectory = _directory.FullName,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        Process process = Process.Start(start)!;
        process.OutputDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        process.ErrorDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    private void Start(int node) =>
        _nodes[node] = Launch("start", "--config", "node.toml", $"cluster.node_id={node + 1}", $"cluster.listen_address={_addresses[node]}");

    private void Kill(int node)
    {
        using Process? process = _nodes[node];
        _nodes[node] = null;
        process?.Kill();
        process?.WaitForExit(WaitLimit);
    }

    private async Task RunVerbAsync(params string[] arguments)
    {
        using Process verb = Launch(arguments);
        if (!await Task.Run(() => verb.WaitForExit(WaitLimit))) verb.Kill();
        if (!verb.HasExited || verb.ExitCode != 0) throw new InvalidOperationException($"dengine {string.Join(' ', arguments)} has failed.");
    }

    private DEngineClient Connect(params string[] addresses)
    {
        string? Certificate(string name) => usesTls ? Path.Combine(_directory.FullName, "certs", name) : null;
        return new(new DEngineClientOptions
        {
            Endpoints = addresses,
            DiscoversMembers = false,
            RequestTimeout = TimeSpan.FromSeconds(10),
            CertificateAuthorityPath = Certificate("ca.pem"),
            CertificatePath = Certificate("client.pem"),
            PrivateKeyPath = Certificate("client-key.pem"),
        });
    }

    private async Task WriteAsync()
    {
        await using DEngineClient client = Connect(_addresses);
        for (int end = _writes + WritesOfARound; _writes < end; _writes++)
            await RetryAsync(async () => await client.PutAsync($"k{_writes}", ValueOf(_writes)));
    }

    private async Task VerifyAsync(int node)
    {
        await using DEngineClient client = Connect(_addresses[node]);
        for (int write = 0; write < _writes; write++)
        {
            KeyValueEntry? found = await RetryAsync(async () => await client.GetAsync($"k{write}", ReadConsistency.Linearizable));
            if (found?.ValueText != ValueOf(write)) throw new InvalidOperationException($"Node {node + 1} has lost write {write}.");
        }
    }

    /// <summary>Retries a call through startups and elections, as long as no node has exited by itself.</summary>
    private async Task<T> RetryAsync<T>(Func<Task<T>> call)
    {
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(200))
        {
            try
            {
                return await call();
            }
            catch (DEngineException) when (clock.Elapsed < WaitLimit && !_nodes.Any(node => node is { HasExited: true }))
            {
            }
        }
    }
}
