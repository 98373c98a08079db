using System.CommandLine;
using DEngine.Directories;
using DEngine.Server.CommandLine.Access;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.CommandLine.Snapshots;
using DEngine.Tls;
using Grpc.Core;

namespace DEngine.Server.CommandLine.Import;

/// <summary>
/// Implements <c>import --from-etcd ENDPOINT FILE</c>, which copies a running etcd's keys, leases and users to a backup for <c>snapshot restore</c>.
/// </summary>
internal sealed class ImportCommand(Terminal terminal)
{
    private readonly Option<string> _endpoint = new("--from-etcd")
    {
        Description = "One member of the etcd cluster: HOST:PORT, http://HOST:PORT or https://HOST:PORT",
        HelpName = "ENDPOINT",
        Required = true,
    };

    private readonly Argument<string> _file = new("FILE") { Description = "The backup file to write; its directory must exist" };
    private readonly Option<bool> _force = new("--force") { Description = "Overwrite FILE if it exists" };
    private readonly Option<string?> _authority = new("--cacert")
    {
        Description = "The certificate authority (CA) that issued etcd's certificate (PEM)",
        HelpName = "FILE",
    };

    private readonly Option<string?> _certificate = new("--cert") { Description = "The client certificate to present to etcd (PEM or PFX)", HelpName = "FILE" };
    private readonly Option<string?> _key = new("--key") { Description = "The private key of --cert (PEM)", HelpName = "FILE" };
    private readonly CredentialArguments _credentials = new(terminal, "ETCDCTL", "An etcd user with the root role, or with permission to read every key");

    private readonly Option<bool> _withoutLogins = new("--without-logins")
    {
        Description = "Do not import users and roles. Authentication is then disabled in the new cluster, even if it is enabled in etcd",
    };

    private readonly Option<string?> _keyPassword = new("--key-password-file")
    {
        Description = $"A file that contains the password of --key or of a PFX file; overrides {KeyPassword.Variable}",
        HelpName = "FILE",
    };

    private readonly Option<double> _timeout = new("--timeout")
    {
        Description = "Give up if a single request takes longer than this many seconds",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => 30,
        CustomParser = ClientOptions.ParseSeconds,
    };

    public Command Build()
    {
        Command command = new("import", "Copy keys, revisions, leases, users and roles from a running etcd to a backup file")
        {
            _endpoint, _file, _force, _authority, _certificate, _key, _keyPassword, _credentials.User, _credentials.PasswordFile, _withoutLogins, _timeout,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        string path = parsed.GetValue(_file)!;
        bool hasCertificates = (parsed.GetValue(_authority) ?? parsed.GetValue(_certificate)) is not null;
        if (ToUri(parsed.GetValue(_endpoint)!, hasCertificates) is not { } endpoint)
        {
            return terminal.Fail(ExitCode.UsageError, "--from-etcd: specify one member as HOST:PORT, http://HOST:PORT or https://HOST:PORT, "
                + "such as 127.0.0.1:2379");
        }

        string failure = $"nothing was imported from etcd at {endpoint.Authority}";
        try
        {
            UserCredentials? credentials = _credentials.Read(parsed);
            TlsCertificates? certificates = endpoint.Scheme == "http" && !hasCertificates ? null : TlsCertificates.FromFiles(
                parsed.GetValue(_authority), parsed.GetValue(_certificate), parsed.GetValue(_key), parsed.GetValue(_keyPassword), terminal.Variable);
            using BackupFile file = new(path, parsed.GetValue(_force));
            using EtcdSource source = new(endpoint, certificates, TimeSpan.FromSeconds(parsed.GetValue(_timeout)));
            if (credentials is not null) await source.LogInAsync(credentials.User, credentials.Password, cancellationToken).ConfigureAwait(false);
            AuthImport authImport = new(source, credentials);
            ImportedAccess access = parsed.GetValue(_withoutLogins) ? new() : await authImport.RunAsync(cancellationToken).ConfigureAwait(false);
            ImportResult result = await new EtcdImport(source, access, terminal).RunAsync(file, cancellationToken).ConfigureAwait(false);
            authImport.Warnings.ForEach(terminal.Warn);
            if (parsed.GetValue(_withoutLogins) && credentials is not null)
                terminal.Warn("the file has no users, so anyone can read and write the new cluster until you run 'dengine auth enable'");
            if (parsed.GetValue(_certificate) is not null && !access.RequiresAuthentication)
                terminal.Warn("to require client certificates in the new cluster, set tls.enable_mtls on every node: a backup does not contain that setting");
            terminal.Out.WriteLine(
                $"imported {result.Keys} keys and {result.Leases} leases from etcd revision {result.SourceRevision} to {path}, and verified the file. "
                + $"{Describe(access)}Revisions continue from {result.Revision}. For each node of the new cluster, run: "
                + $"dengine snapshot restore {ScreenText.Quote(path)} --config FILE");
            return ExitCode.Done;
        }
        catch (Exception error) when (error is RpcException or OperationCanceledException && cancellationToken.IsCancellationRequested)
        {
            return terminal.Fail(ExitCode.Unreachable, $"{failure}: interrupted");
        }
        catch (CommandFailedException incomplete)
        {
            return terminal.Fail(incomplete.ExitCode, incomplete.Message);
        }
        catch (RpcException rejected)
        {
            (int exitCode, string reason) = Explain(rejected.Status);
            return terminal.Fail(exitCode, $"{failure}: {reason}");
        }
        catch (InvalidDataException unusable)
        {
            return terminal.Fail(ExitCode.No, $"{failure}: {unusable.Message}");
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return terminal.Fail(ExitCode.UsageError, failed.Message);
        }
    }

    private static string Describe(ImportedAccess access) => access is { Users.Count: 0, Roles.Count: 0 }
        ? ""
        : $"It has {access.Users.Count} users and {access.Roles.Count} roles. "
            + $"Authentication remains {(access.RequiresAuthentication ? "enabled" : "disabled")}. ";

    private static Uri? ToUri(string text, bool hasCertificates)
    {
        string url = text.Contains("://", StringComparison.Ordinal) ? text.TrimEnd('/') : $"{(hasCertificates ? "https" : "http")}://{text}";
        return url.Split("://", 2) is ["http" or "https", var address] && NodeAddress.TryParse(
            address, out _) && Uri.TryCreate(url, UriKind.Absolute, out Uri? uri)
            ? uri
            : null;
    }

    private static (int ExitCode, string Reason) Explain(Status status) => status.StatusCode switch
    {
        StatusCode.OutOfRange => (ExitCode.Unreachable, "etcd compacted the revision while it was being read. "
            + "Pause compaction or writes in etcd, and import again"),
        StatusCode.DeadlineExceeded => (ExitCode.Unreachable, "etcd did not respond in time. Check that it has a leader, or increase --timeout"),
        StatusCode.PermissionDenied or StatusCode.Unauthenticated or StatusCode.InvalidArgument =>
            (ExitCode.UsageError, $"{status.Detail}. Use --user NAME:PASSWORD to specify a user with the root role, or with permission to read every key"),
        _ when status.DebugException?.GetBaseException() is { } cause => (ExitCode.Unreachable,
            $"{(cause is ObjectDisposedException ? "etcd closed the connection" : cause.Message.TrimEnd('.'))}. "
            + "Use etcd's client port (2379 by default). For TLS, specify --cacert, and also --cert and --key if etcd requires a client certificate"),
        _ => (ExitCode.Unreachable, status.Detail),
    };
}
