using DEngine.Server.Tests.Access;

namespace DEngine.Server.Tests.CommandLine;

/// <summary><c>dengine top</c> prints a prefix as <c>shop/*</c>, and people paste that.</summary>
public sealed class PrefixStarTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private const string Warning = "'*' is not a wildcard";

    [Theory]
    [InlineData("quota set prefix shop/* --keys 2", 0)]
    [InlineData("role grant-permission app read shop/* --prefix", 0)]
    [InlineData("role grant-permission app read shop/*", 0)]
    [InlineData("scan shop/*", 0)]
    [InlineData("get shop/* --prefix", 1)]
    [InlineData("delete shop/* --prefix", 1)]
    [InlineData("revert --prefix shop/* --revision 1 --dry-run", 0)]
    public async Task A_prefix_that_ends_in_a_star_gets_a_warning_and_the_command_still_runs(string command, int exitCode)
    {
        Session session = await RunAsync(command);

        Assert.Contains(Warning, session.Error, StringComparison.Ordinal);
        Assert.Contains("the prefix 'shop/'", session.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(Warning, session.Out, StringComparison.Ordinal);
        Assert.Equal(exitCode, session.ExitCode);
    }

    [Theory]
    [InlineData("scan shop/")]
    [InlineData("scan")]
    [InlineData("put stars/* *")]
    [InlineData("quota remove prefix none/*")]
    public async Task A_plain_prefix_a_put_and_removing_a_quota_get_no_warning(string command) =>
        Assert.DoesNotContain(Warning, (await RunAsync(command)).Error, StringComparison.Ordinal);

    private Task<Session> RunAsync(string command) => Session.Run([.. command.Split(' '), "-e", node.Address, "--user", "root:secret:root", "--timeout", "60"]);
}
