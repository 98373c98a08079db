using System.CommandLine;
using System.CommandLine.Parsing;
using DEngine.Server.CommandLine.Archive;
using DEngine.Tls;

namespace DEngine.Server.CommandLine.Certificates;

/// <summary>The TLS options of every command that talks to a cluster, named as curl and etcdctl name them.</summary>
internal sealed class TlsArguments(Terminal terminal)
{
    private readonly Option<string> _authority = Define("--cacert", "Use TLS, and trust the CA certificates in this PEM file");
    private readonly Option<string> _certificate = Define("--cert", "Use TLS, and present this client certificate (PEM or PFX)");
    private readonly Option<string> _key = Define("--key", "The private key of --cert");
    private readonly Option<string> _password = Define("--key-password-file",
        $"A file that contains the password for --key or for a PFX file, instead of {KeyPassword.Variable}");

    private readonly SecretArgument _secret = new(terminal);

    /// <summary>The certificates, or null for clear text. It is set when the command has been validated.</summary>
    public TlsCertificates? Certificates { get; private set; }

    /// <param name="command">The command to add the options to.</param>
    /// <param name="endpointsOf">Returns the command's endpoints, because an https endpoint also enables TLS.</param>
    public void AddTo(Command command, Func<CommandResult, string> endpointsOf)
    {
        command.Add(_secret.File);
        command.Add(_authority);
        command.Add(_certificate);
        command.Add(_key);
        KeyOption.AddTo(command);
        command.Add(_password);
        command.Validators.Add(result =>
        {
            (string? authority, string? certificate, string? key) = (PathOf(result, _authority), PathOf(result, _certificate), PathOf(result, _key));
            string? password = certificate is null ? null : PathOf(result, _password);

            // An option takes precedence over the environment. Within the environment, certificate files take precedence over the secret.
            bool hasFiles = (authority ?? certificate ?? key) is not null;
            if (_secret.IsOnCommandLine(result) && (result.GetResult(_authority) ?? result.GetResult(_certificate)) is not null)
                result.AddError($"{_secret.File.Name}: use either the secret or --cacert and --cert, not both");
            bool usesSecret = !hasFiles || _secret.IsOnCommandLine(result);
            try
            {
                Certificates = usesSecret ? _secret.LoadCertificates(result) : null;
                if (Certificates is null && (hasFiles || ConnectionString.AsksForTls(endpointsOf(result))))
                    Certificates = TlsCertificates.FromFiles(authority, certificate, key, password, terminal.Variable);
            }
            catch (IOException error)
            {
                result.AddError(usesSecret ? error.Message : $"TLS (--cacert, --cert, --key): {error.Message}");
            }
        });
    }

    private static Option<string> Define(string name, string description) =>
        new(name) { Description = $"{description}. Default: {VariableOf(name)}", HelpName = "FILE" };

    private static string VariableOf(string option) => $"DENGINE_{option[2..].Replace('-', '_').ToUpperInvariant()}";

    private string? PathOf(CommandResult command, Option<string> option) =>
        command.GetResult(option) is { Tokens: [var given, ..] } ? given.Value : ValueOfVariable(option);

    private string? ValueOfVariable(Option option) => terminal.Variable(VariableOf(option.Name)) is { Length: > 0 } value ? value : null;
}
