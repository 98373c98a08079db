using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Cluster;

/// <summary>
/// The admin request for when a majority has lost data that it acknowledged, and not all of those nodes can be brought back. It makes one node continue with
/// the data that is left.
/// </summary>
internal sealed class AcceptLossCommand(Terminal terminal) : ClusterCommand(terminal, oneNode: true)
{
    private readonly Option<bool> _yes = new("--yes") { Description = "Confirm that acknowledged writes may be lost" };
    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "Show what would be lost, without changing anything" };
    private readonly Option<bool> _emptyStore = new("--empty-store") { Description = "Continue even if no data is left, which loses every key" };
    private readonly Option<uint[]> _giveUp = new("--give-up")
    {
        Description = "A node that had a longer log and is permanently lost; may be repeated",
        HelpName = "NODE",
        CustomParser = WholeNumber.ManyFrom(1u),
    };

    protected override Command Define()
    {
        var command = new Command("accept-loss",
            "Force a recovering node to continue, even though acknowledged writes may be lost") { _yes, _dryRun, _giveUp, _emptyStore };
        command.Validators.Add(result =>
        {
            if (!result.GetValue(_yes) && !result.GetValue(_dryRun))
            {
                result.AddError("accept-loss may lose acknowledged writes; --dry-run shows which ones. "
                    + "First try to bring every node back, which makes this command unnecessary. "
                    + "If you cannot, run it with --yes on a majority of the voters, one at a time, starting with the node that has the longest log. "
                    + "`dengine cluster --endpoints HOST:PORT` shows a node's last index");
            }
        });
        return command;
    }

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        var request = new AcceptLossRequest(parsed.GetValue(_giveUp) ?? [], parsed.GetValue(_emptyStore) ? true : null, parsed.GetValue(_dryRun) ? true : null);
        return cluster.PostAsync("/accept-loss", JsonSerializer.SerializeToUtf8Bytes(request, ApiJson.Default.AcceptLossRequest), cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        Terminal.Out.WriteLine(JsonSerializer.Deserialize(body, ApiJson.Default.AcceptLossResponseBody)!.Message);
        return ExitCode.Done;
    }
}
