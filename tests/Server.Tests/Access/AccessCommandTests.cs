using System.Text;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Access;

public sealed class AccessCommandTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private const string Root = "--user root:secret:root";

    [Fact]
    public async Task An_operator_enables_and_disables_authentication()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1, new EngineServices().WithHttpApi());
        Task<Session> Run(string command, string input = "") => RunAsync(command, cluster.Endpoints[0], input);

        Assert.Equal(0, (await Run("put k v --user early:p")).ExitCode);
        Assert.Contains("dengine user add root", (await Run("auth enable")).Error, StringComparison.Ordinal);
        Assert.Equal(0, (await Run("user add root", "typed\n")).ExitCode);
        Assert.Equal(0, (await Run("auth enable")).ExitCode);
        Assert.Equal("authentication is enabled", (await Run("auth status")).Out.Trim());
        Assert.Equal(2, (await Run("get k")).ExitCode);
        Assert.Equal("v", (await Run("get k --user root:typed")).Out.Trim());
        Assert.Equal(0, (await Run("auth disable --user root:typed")).ExitCode);
        Assert.Equal("v", (await Run("get k")).Out.Trim());
    }

    [Fact]
    public async Task A_role_is_granted_shown_and_revoked()
    {
        string[] steps =
        [
            "user add ada:p", "role add r", "user grant-role ada r", "role grant-permission r readwrite a/ --prefix", "role grant-permission r read b d",
            "role grant-permission r write k", "role grant-permission r read x --from-key",
        ];
        foreach (string step in steps) Assert.Equal("", (await RunAsync($"{step} {Root}")).Error);

        Assert.Equal(
            "user: ada|roles: r|role: r|  readwrite prefix a/|  read keys from b to before d|  write key k|  read keys from x on|",
            (await RunAsync("user get ada --detail --user ada:p")).Out.ReplaceLineEndings("|"));
        Assert.Contains("""{"access":"read","start":"b","end":"d"}""", (await RunAsync($"role get r --json {Root}")).Out, StringComparison.Ordinal);
        Assert.Contains("ada", (await RunAsync($"user list {Root}")).Out, StringComparison.Ordinal);
        Assert.Equal(0, (await RunAsync("put a/1 v --user ada:p")).ExitCode);
        Assert.Equal(0, (await RunAsync($"role revoke-permission r a/ --prefix {Root}")).ExitCode);
        Assert.Contains(ErrorCodes.PermissionDenied, (await RunAsync("put a/1 v --user ada:p --json")).Out, StringComparison.Ordinal);
        foreach (string step in (string[])["user revoke-role ada r", "role delete r", "user delete ada"])
            Assert.Equal("", (await RunAsync($"{step} {Root}")).Error);
        Assert.Equal(1, (await RunAsync($"user get ada {Root}")).ExitCode);
    }

    [Fact]
    public async Task A_password_comes_from_the_environment_or_a_prompt()
    {
        await node.Engine.Client.PutAsync("own/k", "v");
        Assert.Equal("v", (await RunAsync("get own/k", variables: new() { ["DENGINE_USER"] = "app:secret:app" })).Out.Trim());
        Assert.Equal("v", (await RunAsync("get own/k --user app", variables: new() { ["DENGINE_PASSWORD"] = "secret:app" })).Out.Trim());
        Assert.Equal("v", (await RunAsync("get own/k --user app", ask: _ => "secret:app")).Out.Trim());
    }

    [Theory]
    [InlineData("get own/k --user app", "DENGINE_PASSWORD")]
    [InlineData("get own/k --user app:guess", "password is incorrect")]
    [InlineData("user list --user app:secret:app", "root role")]
    [InlineData("lock other/l true --user app:secret:app", "do not allow")]
    [InlineData("lock own/l true", "Authentication is required")]
    [InlineData($"user add ada:p --no-password {Root}", "not both")]
    [InlineData($"user passwd app {Root}", "standard input")]
    [InlineData($"role grant-permission app all k {Root}", "readwrite")]
    [InlineData($"role grant-permission app read a b --prefix {Root}", "at most one")]
    public async Task A_rejected_command_reports_the_reason(string command, string reason)
    {
        Session rejected = await RunAsync(command);
        Assert.Equal(2, rejected.ExitCode);
        Assert.Contains(reason, rejected.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_long_command_authenticates_again_when_its_token_is_no_longer_valid()
    {
        Assert.True(NodeAddress.TryParse(node.Address, out NodeAddress address));
        using ClusterClient client = new([address], TimeSpan.FromMinutes(1), _ => { }) { Credentials = new("app", SecuredNode.PasswordOf("app")) };
        Assert.Equal(200, (int)(await client.GetAsync("/cluster", CancellationToken.None)).Status);
        await node.Engine.Client.Auth.ChangePasswordAsync("app", SecuredNode.PasswordOf("app"));
        Assert.Equal(200, (int)(await client.GetAsync("/cluster", CancellationToken.None)).Status);
    }

    private async Task<Session> RunAsync(
        string command, string? endpoint = null, string input = "", Dictionary<string, string>? variables = null, Func<string, string?>? ask = null)
    {
        using StringWriter output = new(), error = new();
        Terminal terminal = new(output, error)
        {
            Variable = name => variables?.GetValueOrDefault(name),
            In = new MemoryStream(Encoding.UTF8.GetBytes(input)),
            AskSecret = ask,
        };
        int exitCode = await DEngineCommandLine.RunAsync([.. command.Split(' '), "-e", endpoint ?? node.Address, "--timeout", "60"], terminal);
        return new Session(exitCode, output.ToString(), error.ToString());
    }
}
