using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Cluster;

/// <summary>The operator's order for when a majority lacks what it acknowledged and cannot all be brought back: one node goes on with what there is.</summary>
internal sealed class AcceptLossCommand(Terminal terminal) : ClusterCommand(terminal, oneNode: true)
{
    private readonly Option<bool> _yes = new("--yes") { Description = "Acknowledged writes may be lost, and that is accepted" };
    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "Only say what would be lost" };
    private readonly Option<bool> _emptyStore = new("--empty-store") { Description = "Go on even if no data is left, and every key is lost" };
    private readonly Option<uint[]> _giveUp = new("--give-up")
    {
        Description = "A node whose longer log is gone for good; may be repeated",
        HelpName = "NODE",
        CustomParser = WholeNumber.ManyFrom(1u),
    };

    protected override Command Define()
    {
        var command = new Command("accept-loss", "Have a recovering node go on although acknowledged writes may be lost") { _yes, _dryRun, _giveUp, _emptyStore };
        command.Validators.Add(result =>
        {
            if (!result.GetValue(_yes) && !result.GetValue(_dryRun))
            {
                result.AddError("accept-loss may lose acknowledged writes; --dry-run says which. First try to bring every node back: then nothing needs to be accepted. "
                    + "If you cannot, run it with --yes at a majority of the voters, one by one, beginning with the longest log: `dengine cluster --endpoints HOST:PORT` shows the last index of that node");
            }
        });
        return command;
    }

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        var order = new AcceptLossRequest(parsed.GetValue(_giveUp) ?? [], parsed.GetValue(_emptyStore) ? true : null, parsed.GetValue(_dryRun) ? true : null);
        return cluster.PostAsync("/accept-loss", JsonSerializer.SerializeToUtf8Bytes(order, ApiJson.Default.AcceptLossRequest), cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        Terminal.Out.WriteLine(JsonSerializer.Deserialize(body, ApiJson.Default.AcceptLossAnswer)!.Message);
        return ExitCode.Done;
    }
}
