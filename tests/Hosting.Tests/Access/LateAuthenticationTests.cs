using DEngine.Engine;
using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Access;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Access;

/// <summary>Tests nodes that do not know the current users, because they lag, have no leader, or have lost the entries.</summary>
public sealed class LateAuthenticationTests
{
    [Fact]
    public async Task A_caller_admitted_before_authentication_was_enabled_gets_no_backup_and_cannot_transfer_leadership()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        EmbeddedEngine engine = await cluster.LeaderAsync();
        using var backup = new MemoryStream();
        Administrator anonymous = await AdmitAsync(engine, user: null);
        await SecuredCluster.SecureAsync(engine);

        Assert.Equal(ErrorCodes.Unauthenticated,
            await SecuredCluster.OutcomeOfAsync(() => engine.Parts.Backups.WriteSnapshotAsync(anonymous, backup, ReadConsistency.Linearizable, default)));
        Assert.Equal(ErrorCodes.Unauthenticated,
            await SecuredCluster.OutcomeOfAsync(() => engine.Parts.Members.ExecuteAsync(anonymous, MembershipAdmin.CreateTransferRequest(1), default)));
        Assert.Equal(0, backup.Length);
    }

    [Fact]
    public async Task A_node_without_a_leader_authorizes_admin_requests_by_the_users_in_its_log()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2);
        await SecuredCluster.SecureAsync(cluster.Any);

        // Capture the files as a kill would leave them, because a clean stop would record what is committed.
        Dictionary<string, byte[]> killed = RecoveryTests.FilesOf(cluster, 1);
        for (int node = 1; node <= 2; node++) await cluster.StopNodeAsync(node);
        RecoveryTests.PutBack(cluster, 1, killed);
        EmbeddedEngine alone = await cluster.StartNodeAsync(1);

        Assert.Equal(
            [ErrorCodes.Unauthenticated, ErrorCodes.NotReady, "ok"],
            await Task.WhenAll(OutcomeAsync(alone, null), OutcomeAsync(alone, "app"), OutcomeAsync(alone, "root")));
    }

    [Fact]
    public async Task A_node_that_may_have_missed_the_enabling_of_authentication_admits_only_root_to_a_backup()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2);
        await SecuredCluster.SecureAsync(cluster.Any);
        await cluster.Any.Client.Auth.DisableAsync();
        Assert.Equal("ok", await OutcomeAsync(cluster.Any, null));
        await cluster.StopNodeAsync(2);

        Assert.Equal([ErrorCodes.Unauthenticated, "ok"], await Task.WhenAll(OutcomeAsync(cluster.Any, null), OutcomeAsync(cluster.Any, "root")));
    }

    [Fact]
    public async Task A_node_without_a_leader_requires_credentials_if_the_certificate_names_no_user()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2);
        await SecuredCluster.SecureAsync(cluster.Any);
        await cluster.Any.Client.GetAsync("any");
        await cluster.StopNodeAsync(2);
        Caller browser = Caller.From(SecuredCluster.Origin, certificateName: "browser");

        await Assert.ThrowsAsync<UnauthenticatedException>(
            () => cluster.Any.Parts.Authentication.Access.DemandAuthenticationAsync(browser, "/ui/state", default));
    }

    [Fact]
    public async Task A_node_that_has_lost_its_users_explains_to_a_caller_with_another_certificate_how_to_accept_the_loss()
    {
        await using EngineCluster cluster = await LoseUsersAsync();
        for (int node = 2; node <= 3; node++) await cluster.StartNodeAsync(node);
        await EngineCluster.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.IsMajorityLost));
        Caller other = Caller.From(SecuredCluster.Origin, certificateName: "operator");

        NotReadyException error = await Assert.ThrowsAsync<NotReadyException>(
            () => cluster.Running.First().Parts.Authentication.Access.DemandRootAsync(other, "/accept-loss", isAuthorizedAgainByLeader: false, default));

        Assert.Contains("--reset-root-password", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_missed_the_enabling_of_authentication_learns_of_it_from_a_peer_without_a_leader()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(5);
        for (int node = 4; node <= 5; node++) await cluster.StopNodeAsync(node);
        await SecuredCluster.SecureAsync(cluster.Any);
        await cluster.Any.Client.PutAsync("after", "the switch");
        await cluster.Any.Client.GetAsync("after");
        for (int node = 3; node >= 1; node--) await cluster.StopNodeAsync(node);

        await cluster.StartNodeAsync(1);
        EmbeddedEngine late = await cluster.StartNodeAsync(5);
        await EngineCluster.UntilAsync(() => late.Parts.Authentication.Access.IsEnabled);
        await Assert.ThrowsAsync<UnauthenticatedException>(() => late.ClientWith(token: null).GetAsync("any", ReadConsistency.Eventual).AsTask());
    }

    [Fact]
    public async Task Only_root_can_accept_a_loss_of_all_users_and_authentication_stays_enabled_until_it_is_disabled()
    {
        await using EngineCluster cluster = await LoseUsersAsync();
        for (int node = 2; node <= 3; node++) await cluster.StartNodeAsync(node);
        await EngineCluster.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.IsMajorityLost));
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            Assert.Equal(ErrorCodes.Unauthenticated, await OutcomeAsync(engine, null));
            Administrator root = await engine.Parts.Authentication.Access.DemandRootAsync(
                Caller.From(SecuredCluster.Origin, certificateName: "root"), "/accept-loss", isAuthorizedAgainByLeader: false, default);
            await engine.Parts.Losses.AcceptAsync(root, new PendingLossAcceptance([1]), default);
        }

        await cluster.UntilLoggedAsync("is enabling authentication again");
        await EngineCluster.UntilAsync(
            async () => (await cluster.Any.Client.Auth.ListUsersAsync()).Any(user => user is { Name: "root", HasPassword: false, Roles.Count: 1 }));
        foreach (EmbeddedEngine engine in cluster.Running)
            await Assert.ThrowsAsync<UnauthenticatedException>(() => engine.ClientWith(token: null).PutAsync("k", "v").AsTask());

        await cluster.Any.Client.Auth.DisableAsync();
        for (int node = 2; node <= 3; node++) await cluster.StopNodeAsync(node);
        for (int node = 2; node <= 3; node++) await cluster.StartNodeAsync(node);
        await cluster.LeaderAsync();
        foreach (EmbeddedEngine engine in cluster.Running) await engine.ClientWith(token: null).PutAsync("k", "v");
    }

    [Fact]
    public async Task A_backup_of_a_directory_that_has_lost_its_users_still_requires_authentication()
    {
        await using EngineCluster corrupted = await LoseUsersAsync();
        using var backup = new MemoryStream();
        await EmbeddedEngine.SaveDirectoryAsync(corrupted.DirectoryOf(2), backup);

        await using var cluster = new EngineCluster(1);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        EmbeddedEngine restored = await cluster.StartNodeAsync(1);
        Assert.Equal("kept", (await restored.Client.GetAsync("before"))?.ValueText);
        await Assert.ThrowsAsync<UnauthenticatedException>(() => restored.ClientWith(token: null).GetAsync("before").AsTask());
    }

    /// <summary>Returns three stopped nodes with authentication enabled. The logs of nodes 2 and 3 are corrupted at the first user.</summary>
    private static async Task<EngineCluster> LoseUsersAsync()
    {
        EngineCluster cluster = await EngineCluster.StartAsync(3, EngineCluster.Quick);
        await cluster.Any.Client.PutAsync("before", "kept");
        await SecuredCluster.SecureAsync(cluster.Any);
        foreach (EmbeddedEngine engine in cluster.Running) await engine.Client.GetAsync("before");
        for (int node = 1; node <= 3; node++) await cluster.StopNodeAsync(node);
        for (int node = 2; node <= 3; node++)
        {
            string log = Directory.GetFiles(cluster.DirectoryOf(node), "wal-*.log").Min()!;
            byte[] bytes = await File.ReadAllBytesAsync(log);
            bytes.AsSpan(bytes.AsSpan().IndexOf("root"u8), 16).Clear();
            await File.WriteAllBytesAsync(log, bytes);
        }

        return cluster;
    }

    private static async Task<Administrator> AdmitAsync(EmbeddedEngine engine, string? user) =>
        await engine.Parts.Authentication.Access.DemandRootAsync(
            Caller.From(SecuredCluster.Origin, user is null ? null : await engine.TokenOfAsync(user)), "/snapshot", isAuthorizedAgainByLeader: false, default);

    private static Task<string> OutcomeAsync(EmbeddedEngine engine, string? user) => SecuredCluster.OutcomeOfAsync(() => AdmitAsync(engine, user));
}
