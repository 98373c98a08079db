using System.Diagnostics;
using System.Security.Cryptography;
using DEngine.Bench.Cluster;
using Npgsql;

namespace DEngine.Bench.Postgres;

/// <summary>A primary of PostgreSQL that waits for the first of two standbys, and the application's processes.</summary>
internal sealed class PostgresSystem(PostgresOptions options, CancellationToken stop) : StoreSystem(options, stop)
{
    private const string User = "shop", Settings = """
        listen_addresses = '127.0.0.1'
        unix_socket_directories = ''
        wal_keep_size = 1GB
        synchronous_standby_names = 'ANY 1 (standby1, standby2)'

        """;

    private readonly string _programs = FindPrograms(), _password = RandomNumberGenerator.GetHexString(32);
    private readonly List<ServerProcess> _servers = [];
    private string _directory = "", _primary = "";

    public override string Name => "PostgreSQL";

    public string? Version { get; private set; }

    protected override TimeSpan ProcessorTime => _servers.Aggregate(base.ProcessorTime, static (sum, server) => sum + Linux.FamilyProcessorTime(server.Id));

    public override void Dispose()
    {
        base.Dispose();
        foreach (ServerProcess server in _servers)
        {
            // Killing the server would leave its children and its shared memory behind.
            server.Quit();
            server.Dispose();
        }
    }

    protected override async Task LaunchAsync(string directory)
    {
        _directory = Directory.CreateDirectory(directory).FullName;
        await File.WriteAllTextAsync(Path.Combine(directory, "password"), _password, Stop);
        if (OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess)
        {
            File.SetUnixFileMode(Path.GetDirectoryName(directory)!, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
                | UnixFileMode.OtherExecute);
            using var owner = new ServerProcess(new ProcessStartInfo("chown", ["-R", "postgres", directory]), "chown");
            await owner.WaitForSuccessAsync(Stop);
        }

        await RunAsync("initdb", "-D", "0", "-U", User, "--pwfile=password", "--auth=scram-sha-256", "--locale=C", "-E", "UTF8");
        await File.AppendAllTextAsync(Path.Combine(directory, "0", "postgresql.conf"), Settings, Stop);
        int[] ports = FreePorts.Take(3);
        string afar = FromAfar(_primary = $"127.0.0.1:{ports[0]}");
        _servers.Add(Start("postgres", "-D", "0", "-p", $"{ports[0]}"));
        await UntilAsync(async () => (Version = await TryQueryAsync("SHOW server_version")) is not null);
        foreach (int standby in (int[])[1, 2])
        {
            await RunAsync("pg_basebackup", "-D", $"{standby}", "-R", "-c", "fast", "-d", $"postgresql://{User}@{afar}?application_name=standby{standby}");
            _servers.Add(Start("postgres", "-D", $"{standby}", "-p", $"{ports[standby]}"));
        }

        Callers[CallerPlace.Leader] = Callers[CallerPlace.Remote] = StartWorker(new(Npgsql: ConnectionString(_primary)));
        Callers[CallerPlace.Follower] = afar == _primary ? Callers[CallerPlace.Leader] : StartWorker(new(Npgsql: ConnectionString(afar)));
    }

    protected override async Task<bool> IsReadyAsync() =>
        await TryQueryAsync("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'") == "2";

    private static string FindPrograms()
    {
        const string Debian = "/usr/lib/postgresql";
        IEnumerable<string> installed = Directory.Exists(Debian) ? Directory.GetDirectories(Debian).OrderDescending().Select(static path => $"{path}/bin") : [];
        return (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Concat(installed)
            .FirstOrDefault(static path => File.Exists($"{path}/initdb") && File.Exists($"{path}/pg_basebackup"))
            ?? throw new IOException("PostgreSQL is not installed. Run `sudo apt-get install postgresql`, or put the directory of its initdb on PATH.");
    }

    private string ConnectionString(string address) => $"Host={address};Username={User};Password={_password};Database=postgres;Max Auto Prepare=100;"
        + "Auto Prepare Min Usages=2;No Reset On Close=true;SSL Mode=Disable;GSS Encryption Mode=Disable";

    /// <returns>Null if the primary does not accept connections yet.</returns>
    private async Task<string?> TryQueryAsync(string sql)
    {
        foreach (ServerProcess server in _servers) server.ThrowIfEnded();
        try
        {
            await using var connection = new NpgsqlConnection(ConnectionString(_primary));
            await connection.OpenAsync(Stop);
            await using var command = new NpgsqlCommand(sql, connection);
            return $"{await command.ExecuteScalarAsync(Stop)}";
        }
        catch (NpgsqlException error) when (error.IsTransient)
        {
            return null;
        }
    }

    private async Task RunAsync(string program, params string[] arguments)
    {
        using ServerProcess tool = Start(program, arguments);
        await tool.WaitForSuccessAsync(Stop);
    }

    /// <summary>PostgreSQL does not run as root.</summary>
    private ServerProcess Start(string program, params string[] arguments) => new(
        new ProcessStartInfo(Path.Combine(_programs, program), arguments)
        {
            WorkingDirectory = _directory,
            UserName = Environment.IsPrivilegedProcess ? "postgres" : "",
            Environment = { ["PGPASSWORD"] = _password },
        },
        program);
}
