using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;

namespace DEngine.Hosting.Tests.Access;

public sealed class ServicePermissionLevelTests
{
    [Fact]
    public async Task Below_feature_level_0_4_a_permission_on_a_service_fails_with_UpgradeRequired()
    {
        await using var cluster = new EngineCluster(1) { KnownLevel = FeatureLevel.Third };
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await SecuredCluster.SecureAsync(engine);
        await using DEngineClient root = cluster.Connect("root");
        foreach (StoreAuth auth in (StoreAuth[])[root.Auth, engine.Client.Auth])
        {
            Func<Task>[] changes =
            [
                () => auth.GrantServicePermissionAsync("narrow", "seats", ServiceAccess.All), () => auth.RevokeServicePermissionAsync("narrow", "seats"),
            ];
            foreach (Func<Task> change in changes)
            {
                InvalidRequestException rejection = await Assert.ThrowsAsync<InvalidRequestException>(change);
                Assert.Equal(ErrorCodes.UpgradeRequired, rejection.Code);
                Assert.Contains("0.4", rejection.Message, StringComparison.Ordinal);
            }
        }
    }
}
